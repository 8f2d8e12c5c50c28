/** richJson() writes and reads values that JSON does not know: superjson, with forms of our own for bytes and errors. */
import { SuperJSON } from "superjson";
import { PackageIncompleteError } from "../errors/index.ts";
import { type ErrorParts, reviveError } from "./error-revival.ts";
import { bytesOfText, isErrorParts, WrittenBytes } from "./payload-copy.ts";

let made: SuperJSON | null = null;

/**
 * An instance of our own: what users register with theirs has no place in a log. The shipped package loads superjson here, for the first value that needs it.
 *
 * @throws {PackageIncompleteError} when it does not load, as under Jest.
 */
export function richJson(): SuperJSON {
  made ??= newRichJson();
  return made;
}

// What superjson makes of an error's parts is typed as JSON, but it walks on into them, so they may be rich.
type WrittenError = { [key: string]: never };

function newRichJson(): SuperJSON {
  const rich = newInstance();
  rich.registerCustom<WrittenBytes, string>(
    {
      isApplicable: (value): value is WrittenBytes => value instanceof WrittenBytes,
      serialize: ({ text }) => text,
      deserialize: (text) => bytesOfText(text) as unknown as WrittenBytes,
    },
    "bytes",
  );
  rich.registerCustom<ErrorParts, WrittenError>(
    {
      isApplicable: isErrorParts,
      serialize: (parts) => parts as unknown as WrittenError,
      deserialize: (parts) => reviveError(parts as unknown as ErrorParts) as unknown as ErrorParts,
    },
    "error",
  );
  return rich;
}

function newInstance(): SuperJSON {
  try {
    return new SuperJSON();
  } catch (cause) {
    throw new PackageIncompleteError({ missing: "superjson", cause });
  }
}
