/** `raftwork/postgres`: PostgreSQL as the log of a cluster, and steps that write to the user's own database exactly once. */
export { type PostgresLogOptions, postgresLog } from "./postgres-log.ts";
export { type TransactionOptions, type Transactions, transactions } from "./transactions.ts";
