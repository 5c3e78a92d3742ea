// A vitest setup file: gives every fast-check property the seed of the run, unless the property names its own.
import * as fc from "fast-check";
import { TEST_SEED } from "./test-seed.ts";

fc.configureGlobal({ seed: TEST_SEED });
