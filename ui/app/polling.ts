/** Polls data that the change feed does not report. */
import { type Signal, useSignal } from "@preact/signals";
import { useEffect, useRef } from "preact/hooks";
import { errorText, UnreachableError } from "./api.ts";

/** Polled data, and the changes that a user makes to it. */
export interface Polled<T> {
  /** Null until the first response. */
  readonly data: Signal<T | null>;
  /** The error of the last change, or otherwise of the last read; null if there is none. */
  readonly problem: string | null;
  /** Makes a change, then reads again. */
  readonly change: (send: () => Promise<unknown>) => Promise<void>;
}

/** Calls `load` now, and `pauseMs` after each response while the tab is visible. */
export function usePolled<T>(load: () => Promise<T>, pauseMs: number): Polled<T> {
  const data = useSignal<T | null>(null);
  const readError = useSignal<string | null>(null);
  const changeError = useSignal<string | null>(null);
  const newest = useRef(0);
  const reload = async (): Promise<void> => {
    newest.current += 1;
    const own = newest.current;
    try {
      const answer = await load();
      if (own === newest.current) data.value = answer;
      readError.value = null;
    } catch (error) {
      // The top bar reports a lost connection.
      if (!(error instanceof UnreachableError)) readError.value = errorText(error);
    }
  };
  useEffect(() => {
    const unmounted = new AbortController();
    void (async () => {
      while (!unmounted.signal.aborted) {
        if (!document.hidden) await reload();
        await new Promise((resolve) => setTimeout(resolve, pauseMs));
      }
    })();
    return () => {
      unmounted.abort();
    };
  }, []);
  const change = async (send: () => Promise<unknown>): Promise<void> => {
    changeError.value = await send().then(() => null, errorText);
    await reload();
  };
  return { data, problem: changeError.value ?? readError.value, change };
}
