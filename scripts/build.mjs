/**
 * Builds the package into lib/: the code (bundle.mjs), the types (declarations.mjs) and the
 * dashboard (page.mjs). It does not check types; `npm run check` does.
 */
import { mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { bundle } from "./bundle.mjs";
import { declarations } from "./declarations.mjs";
import { page } from "./page.mjs";

/** Packages whose code is bundled into the dashboard. Each copy must come with their licences. */
const PAGE_PACKAGES = [
  "@dagrejs/dagre",
  "@dagrejs/graphlib",
  "@preact/signals",
  "@preact/signals-core",
  "preact",
  "temporal-polyfill",
  "temporal-utils",
  "uplot",
];

const root = fileURLToPath(new URL("..", import.meta.url));
rmSync(`${root}lib`, { recursive: true, force: true });
mkdirSync(`${root}lib`);

await import("./gen.mjs");
await Promise.all([declarations(root), bundle(root), page(root)]);

const licences = PAGE_PACKAGES.map(
  (name) => `${name}\n\n${readFileSync(`${root}node_modules/${name}/LICENSE`, "utf8")}`,
);
writeFileSync(`${root}lib/ui/scripts-licence.txt`, licences.join("\n\n"));
