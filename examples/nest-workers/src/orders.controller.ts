import { randomUUID } from "node:crypto";
import {
  Body,
  Controller,
  Get,
  NotFoundException,
  Param,
  ParseUUIDPipe,
  Post,
  ValidationPipe,
} from "@nestjs/common";
import { IsBoolean, IsInt, Matches, Max, Min } from "class-validator";
import { connect, RaftworkError } from "raftwork/client";
import { inbox } from "raftwork/postgres";
import { DataSource } from "typeorm";
import { config } from "./config";
import { Order } from "./database";

class NewOrder {
  // A real API takes the customer from its login.
  @Matches(/^[\w-]{1,64}$/) customer: string;
  @IsInt() @Min(1) @Max(100_000_000) cents: number;
  @IsBoolean() wantsInvoice = false;
}

@Controller("orders")
export class OrdersController {
  private readonly inbox = inbox({ schema: config.raftworkSchema });
  private readonly workers = connect({
    urls: `http://127.0.0.1:${config.dashboardPort}`,
    token: config.apiToken,
    callTimeout: "500ms",
  });

  constructor(private readonly db: DataSource) {}

  /** Commits the order and the start of its run, or neither. No worker need be running. */
  @Post()
  place(@Body(new ValidationPipe({ whitelist: true, transform: true })) body: NewOrder) {
    return this.db.transaction(async (tx) => {
      const order = await tx.save(Object.assign(new Order(), body, { id: randomUUID() }));
      await this.inbox.startWorkflow(tx, "fulfil-order", order, {
        workflowId: `order-${order.id}`,
      });
      return order;
    });
  }

  /**
   * The status comes from the order's row, which is always there. Only the progress needs a worker.
   */
  @Get(":id")
  async show(@Param("id", ParseUUIDPipe) id: string) {
    const order = await this.db.manager.findOneBy(Order, { id });
    if (!order) throw new NotFoundException();
    return { ...order, progress: order.status === "placed" ? await this.progress(order) : null };
  }

  private async progress(order: Order): Promise<unknown> {
    try {
      const { variables } = await this.workers.getRun(`order-${order.id}`).describe();
      return variables.progress ?? null;
    } catch (error) {
      // The run is still in the inbox, the worker is being replaced, or none has answered in time.
      const expected = ["ERR_WORKFLOW_NOT_FOUND", "ERR_RUNTIME_CLOSED"];
      if (error instanceof RaftworkError && (expected.includes(error.code) || error.retryable))
        return null;
      throw error;
    }
  }
}
