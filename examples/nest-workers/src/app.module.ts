import { Module } from "@nestjs/common";
import { postgresLog } from "raftwork/postgres";
import { config } from "./config";
import { DatabaseModule } from "./database";
import { OrdersController } from "./orders.controller";
import { RaftworkModule } from "./raftwork.module";
import { Invoices, Orders, Payments } from "./services";
import { FulfilOrder, SalesReport } from "./workflows";

/** Has no runtime and runs no steps. */
@Module({ imports: [DatabaseModule], controllers: [OrdersController] })
export class ApiModule {}

const WorkflowsModule = RaftworkModule.forRootAsync({
  useFactory: () => ({
    log: postgresLog({ url: config.databaseUrl, schema: config.raftworkSchema, archive: true }),
    workflows: [FulfilOrder, SalesReport],
    server: { port: config.dashboardPort, auth: config.dashboardAuth },
    drain: "20s", // for running steps, at a shutdown
  }),
});

/** A node of the cluster. */
@Module({
  imports: [DatabaseModule, WorkflowsModule],
  providers: [FulfilOrder, SalesReport, Orders, Payments, Invoices],
})
export class WorkerModule {}

/** Both in one process, for development. */
@Module({ imports: [ApiModule, WorkerModule] })
export class AppModule {}
