/**
 * Builds the package into lib/: the code (bundle.mjs), the types (declarations.mjs) and the
 * dashboard (page.mjs). It does not check types; `npm run check` does.
 */
import { mkdirSync, rmSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { bundle } from "./bundle.mjs";
import { declarations } from "./declarations.mjs";
import { page } from "./page.mjs";

const root = fileURLToPath(new URL("..", import.meta.url));
rmSync(`${root}lib`, { recursive: true, force: true });
mkdirSync(`${root}lib`);

await import("./gen.mjs");
await Promise.all([declarations(root), bundle(root), page(root)]);
