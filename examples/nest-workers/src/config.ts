const { DATABASE_URL, PORT = 3000, DASHBOARD_PORT = 7480, TOKENS_FILE, API_TOKEN } = process.env;
if (!DATABASE_URL) throw new Error("Set DATABASE_URL, such as postgres://user@localhost/shop");

export const config = {
  databaseUrl: DATABASE_URL,
  /** The application's tables. */
  schema: "orders",
  /**
   * Raftwork's tables. Workers with the same schema form one cluster, so each service needs its
   * own.
   */
  raftworkSchema: "orders_raftwork",
  port: Number(PORT),
  dashboardPort: Number(DASHBOARD_PORT),
  /** Callers of the workers' server. Without a tokens file, local callers may only read. */
  dashboardAuth: TOKENS_FILE ? { tokensFile: TOKENS_FILE } : { anonymous: "read" as const },
  /** The token of that file with which the API reads the progress of runs. */
  apiToken: API_TOKEN,
};
