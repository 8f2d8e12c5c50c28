/** Forks, to bytes and back. */
import { raftwork } from "../gen/raftwork.js";
import { startFromWire, startToWire } from "./call-codec.ts";
import type { RunFork } from "./command.ts";
import { commandForm, type FormsOf, keyFromWire } from "./command-form.ts";
import { placeFromWire, placeToWire } from "./queue-codec.ts";
import { rangesFromWire } from "./run-codec.ts";
import { malformed } from "./wire.ts";

/** By type. */
export const FORK_FORMS: FormsOf<RunFork> = {
  RunFork: commandForm(34, "runFork", {
    message: raftwork.RunFork,
    toWire: ({ start, kept, place, openChildren = [] }: RunFork) => ({
      start: startToWire(start),
      kept: [...kept],
      place: place === undefined ? null : placeToWire(place),
      openChildren: [...openChildren],
    }),
    fromWire: forkFromWire,
  }),
};

function forkFromWire(wire: raftwork.RunFork.$Properties): RunFork {
  const { workflowId, requestId, forkedFrom, ...rest } = startFromWire(wire.start ?? {});
  if (forkedFrom === undefined) return malformed("RunFork.start", "a start of a fork", "another");
  const openChildren = (wire.openChildren ?? []).map((key) =>
    keyFromWire(key, "RunFork.openChildren"),
  );
  return {
    type: "RunFork",
    workflowId,
    requestId,
    start: { workflowId, requestId, forkedFrom, ...rest },
    kept: rangesFromWire(wire.kept),
    ...(wire.place ? { place: placeFromWire(wire.place) } : null),
    ...(openChildren.length > 0 ? { openChildren } : null),
  };
}
