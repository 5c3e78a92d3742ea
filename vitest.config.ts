import { defineConfig } from "vitest/config";
import { LONG_SIMULATIONS } from "./tools/suites.ts";

/** `npm test`: needs Node alone, and judges no real time. test/tidy keeps it so. */
export default defineConfig({
  test: {
    include: ["test/unit/**/*.test.ts", "test/simulation/**/*.test.ts"],
    exclude: [...LONG_SIMULATIONS],
    // Ends what hangs; how fast a machine is does not fail a test.
    testTimeout: 120_000,
    expect: { poll: { timeout: 20_000, interval: 20 } },
    pool: "forks",
    maxWorkers: 2,
  },
});
