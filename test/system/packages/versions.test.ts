/**
 * Goal: users get fixes of dependencies, but only the tested versions of those whose private parts
 * Raftwork uses.
 */
import { readFileSync } from "node:fs";
import { expect, test } from "vitest";

interface Package {
  readonly version: string;
  readonly resolved?: string;
  readonly dependencies: Readonly<Record<string, string>>;
}

const read = (path: string): string =>
  readFileSync(new URL(`../../../${path}`, import.meta.url), "utf8");
const manifest = JSON.parse(read("package.json")) as Package;
const { packages } = JSON.parse(read("package-lock.json")) as { packages: Record<string, Package> };

test("a dependency has an exact version only if docs/DEPENDENCIES.md says why", () => {
  const table = /^\| exact \|.*?\n\n/ms.exec(read("docs/DEPENDENCIES.md"))?.[0] ?? "";
  const firstColumn = table.match(/^\|[^|]+/gm)?.join("") ?? "";
  const explained = [...firstColumn.matchAll(/`([^`]+)`/g)].map(([, name = ""]) => name);
  const exact = Object.entries(manifest.dependencies).filter(([, range]) => /^\d/.test(range));
  expect(exact.map(([name]) => name).sort()).toEqual(explained.sort());
  expect(explained).toEqual(expect.arrayContaining(["superjson", "protobufjs"]));
});

test.each(Object.entries(manifest.dependencies))(
  "the lowest version of %s that users can get is the tested one",
  (name, range) => {
    const { version } = JSON.parse(read(`node_modules/${name}/package.json`)) as Package;
    expect(range.replace(/^[\^~]/, "")).toBe(version);
  },
);

test("the lock file agrees with package.json, and names no registry", () => {
  const { version, dependencies } = manifest;
  expect(packages[""]).toMatchObject({ version, dependencies });
  expect(Object.values(packages).flatMap(({ resolved }) => resolved ?? [])).toEqual([]);
});

test.each(["README.md", "deploy/Dockerfile"])("%s names the tarball of this version", (path) => {
  const names = new Set(read(path).match(/raftwork-[\d.]+tgz/g));
  expect([...names]).toEqual([`raftwork-${manifest.version}.tgz`]);
});
