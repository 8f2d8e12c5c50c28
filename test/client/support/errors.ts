/** Returns the error that a promise rejects with. */
export function errorOf(promise: Promise<unknown>): Promise<Error & { code?: string }> {
  return promise.then(
    () => Promise.reject(new Error("expected a rejection")),
    (error: unknown) => error as Error,
  );
}
