// @ts-check
/**
 * The built package, for processes that tests start. By default it is the shipped bundle, which loads in half the time of dist/. A process
 * that uses internals must load everything from dist/: set RAFTWORK_TEST_INSIDE=1.
 */
const from = process.env["RAFTWORK_TEST_INSIDE"] === "1" ? "../../dist/index.js" : "raftwork";
/** @type {typeof import("../../dist/index.js")} */
const built = await import(from);

export const { WorkflowRuntime, defineGraph, defineQueue, defineWorkflow, matchesError } = built;
