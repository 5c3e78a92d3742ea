// A vitest setup file that gives every fast-check property the test run's random seed, unless the property sets its
// own.
import * as fc from "fast-check";
import { TEST_SEED } from "./test-seed.ts";

// By default, fast-check generates at most ten elements, whatever `maxLength` says.
fc.configureGlobal({ seed: TEST_SEED, defaultSizeToMaxWhenMaxSpecified: true });
