/** Serializes values that JSON does not support, using superjson with custom forms for bytes and errors. */
import { SuperJSON } from "superjson";
import { PackageIncompleteError } from "../errors/index.ts";
import { type ErrorParts, reviveError } from "./error-revival.ts";
import { bytesOfText, isErrorParts, WrittenBytes } from "./payload-copy.ts";

let instance: SuperJSON | null = null;

/**
 * Returns a private superjson instance, so that types that users register with theirs never reach the log. The published package loads
 * superjson here, on first use.
 * @throws {PackageIncompleteError} if it fails to load, as under Jest.
 */
export function richJson(): SuperJSON {
  instance ??= newRichJson();
  return instance;
}

// superjson types the serialized parts of an error as JSON, but it recurses into them, so they may be rich values.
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
