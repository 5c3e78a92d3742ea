import { defineConfig } from "vitest/config";
import { LONG_SIMULATIONS, LONGER_FILES, LONGER_PROJECT, UNIT_FILES } from "./tools/verify/test-files.ts";

/**
 * Tests of the modules that get their clock, disk and network as arguments. They leave no global state behind, so they
 * share a process, and each module is loaded and compiled only once.
 */
const SHARED_PROCESS_TESTS = [
  "test/unit/server/{state,lib/base,lib/memory,lib/proto,lib/scheduling,consensus/raft,consensus/driver}/**/*.test.ts",
  "test/unit/server/{storage/backend,storage/checksums,storage/snapshot,storage/wal,process/config}/**/*.test.ts",
  "test/unit/server/{member/data-dir,member/tasks,api/services,api/http2}/**/*.test.ts",
  "test/unit/operator/{plan,resources,types}/**/*.test.ts",
  "test/simulation/server/**/*.test.ts",
];

const common = {
  // The timeout only catches hangs. A slow machine must not fail a test.
  testTimeout: 120_000,
  expect: { poll: { timeout: 20_000, interval: 20 } },
  pool: "forks",
  setupFiles: ["test/support/harness/seed-properties.ts"],
};

/**
 * A plain `npm test` runs the first two projects. Their tests need only Node, and make no assertions about wall-clock
 * time. test/integration/tidy enforces this.
 */
export default defineConfig({
  test: {
    maxWorkers: 2,
    reporters: ["./tools/verify/test-reporter.ts"],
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
          include: [UNIT_FILES],
          exclude: [...LONG_SIMULATIONS, ...SHARED_PROCESS_TESTS],
        },
      },
      {
        test: {
          ...common,
          name: LONGER_PROJECT,
          include: [...LONGER_FILES],
          testTimeout: 300_000,
          hookTimeout: 300_000,
          expect: { poll: { timeout: 60_000, interval: 50 } },
        },
      },
    ],
  },
});
