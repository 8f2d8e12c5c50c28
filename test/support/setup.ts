/** Runs before each test file: property tests that name no seed get the seed of the suite. */
import { configureGlobal } from "fast-check";
import { testSeed } from "./suite.ts";

configureGlobal({ seed: testSeed() });
