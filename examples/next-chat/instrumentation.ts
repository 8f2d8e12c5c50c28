/** Next.js calls this when the server starts, so runs resume without a request. */
export async function register() {
  if (process.env.NEXT_RUNTIME === "nodejs") {
    const { getRuntime } = await import("./support/runtime");
    await getRuntime();
  }
}
