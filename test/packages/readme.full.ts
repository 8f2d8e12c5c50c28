/** Goal: the README's first program runs in a project that has installed the package. */
import { expect, onTestFinished, test } from "vitest";
import { programsOf } from "../examples/programs.ts";
import { Project } from "./project.ts";

const TSX = "tsx@4.23.15";

test.each([
  { from: "a tarball", install: () => Project.install(TSX) },
  { from: "a git URL", install: () => Project.installFromGit(TSX) },
])(
  "the README's program runs when the package is installed from $from",
  async ({ install }) => {
    const project = await install();
    onTestFinished(() => project.remove());
    await project.write({ "order.mts": programsOf("README.md")[0]?.runs ?? "" });
    expect(await project.run("tsx", "order.mts")).toBe("charging the card\npaid: 4200 cents\n");
    expect(await project.run("tsx", "order.mts")).toBe("paid: 4200 cents\n");
  },
  900_000,
);
