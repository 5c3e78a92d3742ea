import { defineConfig } from "vitest/config";

/** `npm test`: needs Node alone, and judges no real time. test/tidy keeps it so. */
export default defineConfig({
  test: {
    include: ["test/unit/**/*.test.ts", "test/simulation/**/*.test.ts"],
    // Ends what hangs; how fast a machine is does not fail a test.
    testTimeout: 120_000,
    expect: { poll: { timeout: 20_000, interval: 20 } },
    pool: "forks",
    maxWorkers: 2,
  },
});
