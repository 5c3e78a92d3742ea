import { defineConfig } from "vitest/config";
import { LONG_SIMULATIONS } from "./tools/verify/suites.ts";

/**
 * Tests of the modules that get their clock, disk and network as arguments. They leave no global state behind, so they
 * share a process, and each module is loaded and compiled only once.
 */
const SHARED_PROCESS_TESTS = [
  "test/unit/{api,apply,auth,backend,base,cluster,config,consensus,http2,lease,memory,mvcc}/**/*.test.ts",
  "test/unit/{policy,proto,raft,replica,scheduling,snapshot,data-dir,wal}/**/*.test.ts",
  "test/unit/operator/{plan,resources,types}/**/*.test.ts",
  "test/simulation/{raft,cluster}/**/*.test.ts",
];

const common = {
  // The timeout only catches hangs. A slow machine must not fail a test.
  testTimeout: 120_000,
  expect: { poll: { timeout: 20_000, interval: 20 } },
  pool: "forks",
  setupFiles: ["test/support/harness/seed-properties.ts"],
};

/**
 * The configuration of `npm test`. These tests need only Node, and make no assertions about wall-clock time. test/tidy
 * enforces this.
 */
export default defineConfig({
  test: {
    maxWorkers: 2,
    projects: [
      {
        test: {
          ...common,
          name: "shared",
          isolate: false,
          include: SHARED_PROCESS_TESTS,
          exclude: [...LONG_SIMULATIONS],
        },
      },
      {
        test: {
          ...common,
          name: "isolated",
          include: ["test/{unit,simulation}/**/*.test.ts"],
          exclude: [...LONG_SIMULATIONS, ...SHARED_PROCESS_TESTS],
        },
      },
    ],
  },
});
