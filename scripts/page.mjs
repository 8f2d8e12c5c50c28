/**
 * Builds the dashboard from ui/ into lib/ui, from where the server serves it: scripts, one stylesheet, and the font with its licence.
 * The build fails above the size limit, because the page must load at once, even on a phone.
 */
import { copyFileSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { gzipSync } from "node:zlib";
import { build } from "esbuild";

/** Limit for the scripts and the stylesheet of the first load together, in compressed bytes. */
const PACKED_MAX = 45 * 1024;
const FONTS = "node_modules/@fontsource-variable/atkinson-hyperlegible";

/** Writes the page. */
export async function page(root) {
  const to = join(root, "lib/ui");
  rmSync(to, { recursive: true, force: true });
  mkdirSync(to, { recursive: true });
  const { metafile } = await build({
    absWorkingDir: root,
    entryPoints: { page: "ui/main.tsx", style: "ui/style/page.css" },
    entryNames: "[name]",
    outdir: to,
    bundle: true,
    minify: true,
    format: "esm",
    splitting: true,
    chunkNames: "part-[name]-[hash]",
    metafile: true,
    target: "es2022",
    jsx: "automatic",
    jsxImportSource: "preact",
    external: ["*.woff2"],
    legalComments: "none",
    charset: "utf8",
    logLevel: "warning",
  });
  // The enclosing package declares CommonJS, which bundlers that scan the folder would otherwise assume.
  writeFileSync(join(to, "package.json"), `${JSON.stringify({ type: "module" })}\n`);
  for (const name of ["index.html", "icon.svg"])
    copyFileSync(join(root, "ui", name), join(to, name));
  for (const [font, name] of [
    ["next", "text"],
    ["mono", "mono"],
  ]) {
    const file = `files/atkinson-hyperlegible-${font}-latin-wght-normal.woff2`;
    copyFileSync(join(root, `${FONTS}-${font}`, file), join(to, `${name}.woff2`));
  }
  copyFileSync(join(root, `${FONTS}-next`, "LICENSE"), join(to, "fonts-licence.txt"));
  const first = new Set(["lib/ui/page.js", "lib/ui/style.css"]);
  for (const file of first) {
    for (const { path, kind } of metafile.outputs[file].imports) {
      if (kind === "import-statement") first.add(path);
    }
  }
  const sizes = [...first].map((file) => gzipSync(readFileSync(join(root, file))).length);
  const packed = sizes.reduce((sum, size) => sum + size, 0);
  if (packed > PACKED_MAX) {
    throw new Error(
      `Expected script and style of the page to have at most ${PACKED_MAX} bytes when packed, got ${packed}`,
    );
  }
  return packed;
}
