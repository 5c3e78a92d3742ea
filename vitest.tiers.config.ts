import { defineConfig } from "vitest/config";
import { LONG_SIMULATIONS } from "./tools/verify/suites.ts";

/**
 * The configuration of the tests that `npm test` does not run. A path argument selects a group of them, such as
 * test/integration/. Two files run at a time, because each starts servers and then mostly waits.
 */
export default defineConfig({
  test: {
    include: ["test/{tidy,integration,conformance,stores,timed,package}/**/*.test.ts", ...LONG_SIMULATIONS],
    testTimeout: 300_000,
    hookTimeout: 300_000,
    expect: { poll: { timeout: 60_000, interval: 50 } },
    pool: "forks",
    setupFiles: ["test/support/harness/seed-properties.ts"],
    maxWorkers: 2,
  },
});
