/** Sends the request of a form so that submitting it again does not apply it twice. */
import { useRef } from "preact/hooks";
import { newKey, type Params, ProblemError, send } from "../app/api.ts";

/** The same request within this time after its outcome is a double click, or Enter twice. */
const REPEAT_MS = 1000;
/** Statuses that also rule out the success of an earlier attempt. */
const REFUSALS = new Set([400, 409, 422]);

/** Returns a `send` that keeps the idempotency key of a request until its outcome is known. */
export function useSendOnce() {
  const last = useRef({ request: "", key: "", expiresAt: 0 });
  return async <T>(path: string, body: object, options: { params?: Params } = {}): Promise<T> => {
    const request = path + JSON.stringify(body);
    const isRepeat = request === last.current.request && Date.now() < last.current.expiresAt;
    const own = { request, key: isRepeat ? last.current.key : newKey(), expiresAt: Infinity };
    last.current = own;
    try {
      const answer = await send<{ updateId?: string } | undefined>(path, body, {
        ...options,
        key: own.key,
      });
      // An update that is still running answers with its id.
      if (answer?.updateId === undefined) own.expiresAt = Date.now() + REPEAT_MS;
      return answer as T;
    } catch (error) {
      const isRefused = error instanceof ProblemError && REFUSALS.has(error.problem.status);
      if (isRefused) own.expiresAt = Date.now() + REPEAT_MS;
      throw error;
    }
  };
}
