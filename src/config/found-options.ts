/** FoundOptions gathers options from several places; whoever comes first has his way. It remembers where each came from. */
import { parse } from "yaml";
import { describeValue } from "../api/options.ts";
import { InvalidArgumentError } from "../errors/index.ts";
import type { RuntimeOptions } from "../runtime/options.ts";
import { nearestName, plainName } from "../util/plain-name.ts";
import { parseSwitch } from "../util/switch-text.ts";
import { OPTION_KINDS, type OptionKind } from "./option-kinds.ts";

/** One option, and the place that gave it: `raftwork.yaml:4`, `RAFTWORK_DATA_DIR`. */
export interface FoundOption {
  readonly value: unknown;
  readonly from: string;
}

const PATHS: ReadonlyMap<string, string> = new Map(
  [...OPTION_KINDS.keys()].map((path) => [plainName(path), path]),
);

/** Options by path. */
export class FoundOptions {
  readonly found: Map<string, FoundOption> = new Map();

  /** The option's path for a name in any spelling; null when there is none. */
  static pathOf(name: string): string | null {
    return PATHS.get(plainName(name)) ?? null;
  }

  /** Takes a value unless one is there; `null` and `undefined` count as not given. @throws {InvalidArgumentError} */
  add(path: string, given: unknown, from: string): void {
    if (this.found.has(path) || given === undefined || given === null) return;
    const kind = OPTION_KINDS.get(path) ?? "data";
    const place = { path, kind, from };
    const value = typeof given === "string" ? fromText(given, place) : fromValue(given, place);
    this.found.set(path, { value, from });
  }

  /** The options as WorkflowRuntime.open takes them, and apart from them those of the server. */
  toOptions(): { readonly options: RuntimeOptions; readonly server: object } {
    const options: Record<string, unknown> = {};
    for (const [path, { value }] of this.found) {
      const names = path.split(".");
      const last = names.pop() ?? "";
      let place = options;
      for (const name of names) place = (place[name] ??= {}) as Record<string, unknown>;
      place[last] = value;
    }
    const { server = {}, ...own } = options;
    return { options: own, server: server as object };
  }
}

/** Says that there is no such option, and which one may have been meant. */
export function unknownOption(name: string, from: string, names: Iterable<string>): never {
  const nearest = nearestName(name, names);
  const expected = nearest === null ? "the name of an option" : `an option, perhaps ${nearest}`;
  throw new InvalidArgumentError({ field: `${name} (${from})`, expected, found: "an unknown one" });
}

interface TextPlace {
  readonly path: string;
  readonly kind: OptionKind;
  readonly from: string;
}

/** Text as a value of the option's kind. Texts and durations are checked where all options are. */
function fromText(given: string, { path, kind, from }: TextPlace): unknown {
  const text = given.trim();
  const refuse = (expected: string): never => {
    const field = `${path} (${from})`;
    throw new InvalidArgumentError({ field, expected, found: describeValue(given) });
  };
  switch (kind) {
    case "number": {
      const value = text === "" ? Number.NaN : Number(text.replaceAll(/[_,](?=\d{3})/g, ""));
      return Number.isFinite(value) ? value : refuse("a number");
    }
    case "duration":
      return /^\d+$/.test(text) ? Number(text) : text.replaceAll(/\s/g, "");
    case "switch":
      return parseSwitch(text) ?? refuse("true or false");
    case "list":
      return listOf(text);
    case "nodes":
      return listOf(text).map((one) => {
        const at = one.indexOf("=");
        if (at <= 0) refuse("a list of nodeId=host:port");
        return { nodeId: one.slice(0, at).trim(), address: one.slice(at + 1).trim() };
      });
    case "data":
      return dataOf(text, refuse);
    default:
      return text;
  }
}

/** A list of nodes may be one of texts, or have an address for each name. */
function fromValue(given: unknown, place: TextPlace): unknown {
  if (place.kind !== "nodes" || typeof given !== "object" || given === null) return given;
  if (!Array.isArray(given)) {
    return Object.entries(given).map(([nodeId, address]) => ({ nodeId, address }));
  }
  return given.flatMap((one: unknown) => (typeof one === "string" ? fromText(one, place) : [one]));
}

/** A value of its own within a text. */
function dataOf(text: string, refuse: (expected: string) => never): unknown {
  try {
    return parse(text);
  } catch {
    return refuse("a value as JSON or YAML");
  }
}

function listOf(text: string): string[] {
  const parts = text.split(/[,\n]/).map((part) => part.trim());
  return parts.filter((part) => part !== "");
}
