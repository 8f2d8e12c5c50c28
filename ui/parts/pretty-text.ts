/** Pretty-prints JSON, keeping short nested values on one line. */

const LINE = 56;

/** Formats a value as indented JSON. */
export function prettyText(value: unknown, indent = ""): string {
  const plain = JSON.stringify(value) ?? "";
  if (typeof value !== "object" || value === null || plain.length <= 2) return plain;
  const inner = `${indent}  `;
  const isList = Array.isArray(value);
  const parts = isList
    ? value.map((item: unknown) => prettyText(item, inner))
    : Object.entries(value).map(
        ([key, item]) => `${JSON.stringify(key)}: ${prettyText(item, inner)}`,
      );
  const [open, close] = isList ? ["[", "]"] : ["{", "}"];
  const isShort = plain.length + indent.length + 2 * parts.length <= LINE && indent !== "";
  if (isShort) return isList ? `[${parts.join(", ")}]` : `{ ${parts.join(", ")} }`;
  return `${open}\n${parts.map((part) => inner + part).join(",\n")}\n${indent}${close}`;
}
