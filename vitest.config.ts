import { readFileSync } from "node:fs";
import { defineConfig } from "vitest/config";
import { listUnitFiles, LONGER_PROJECT, UNIT_FILES } from "./tools/verify/test-files.ts";

/** These modules change their process: its signals, its timers, V8's settings or the metrics' registry. */
const PROCESS_MODULES = /\/(cli|observability|lifecycle|io-threads|lib\/(v8|system|timers)|operator\/config)\//;

/**
 * The tests that get a process of their own. All others share one, so that each module is loaded and compiled only once.
 * They must leave no global state behind.
 */
const ISOLATED_TESTS = listUnitFiles().filter(
  (file) => PROCESS_MODULES.test(file) || /\bvi\.(mock|stub|useFakeTimers)/.test(readFileSync(file, "utf8")),
);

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
      { test: { ...common, name: "shared", isolate: false, include: [...UNIT_FILES], exclude: ISOLATED_TESTS } },
      { test: { ...common, name: "isolated", include: ISOLATED_TESTS } },
      {
        test: {
          ...common,
          name: LONGER_PROJECT,
          include: ["test/**/*.test.ts"],
          exclude: [...UNIT_FILES],
          testTimeout: 300_000,
          hookTimeout: 300_000,
          expect: { poll: { timeout: 60_000, interval: 50 } },
        },
      },
    ],
  },
});
