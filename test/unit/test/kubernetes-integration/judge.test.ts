import { expect, test } from "vitest";
import { judge, parseCases, parseReport } from "#/test/privileged/server/api/kubernetes-integration/judge.ts";

const run = (isPassed: boolean, cases: Record<string, string>, writes = 1, lostServers = 0) => ({
  isPassed,
  cases: new Map(Object.entries(cases)),
  writes,
  lostServers,
});
const passed = run(true, { T: "PASS" });
const failed = run(false, { T: "FAIL" });
const leaked = run(false, { T: "PASS" });
const failedInA = run(false, { T: "FAIL", "T/a": "FAIL", "T/b": "PASS" });
const failedInB = run(false, { T: "FAIL", "T/a": "PASS", "T/b": "FAIL" });

test.each([
  ["passes", "passed", passed, undefined],
  ["passes without a write", "did not write to the server", run(true, { T: "PASS" }, 0), undefined],
  ["skips itself", "skipped", run(true, { T: "SKIP" }), undefined],
  ["fails and is not repeated", "failed", failed, undefined],
  ["fails and passes on etcd", "failed", failed, passed],
  ["leaks a goroutine", "failed", leaked, passed],
  ["leaks a goroutine on etcd too", "passed", leaked, leaked],
  ["fails, and only leaks a goroutine on etcd", "failed", failed, leaked],
  ["loses its server, and fails otherwise on etcd", "failed", run(false, { T: "FAIL" }, 0, 1), failed],
  ["is missing from the log of a program that passes", "failed", run(true, {}), undefined],
  ["fails in the same subtest on etcd", "failed on both", failedInA, failedInA],
  ["fails in another subtest on etcd", "failed", failedInA, failedInB],
  ["crashes before a subtest that passes on etcd", "failed", run(false, {}), failedInB],
])("a test that %s has the result: %s", (_, result, onServer, onEtcd) => {
  expect(judge("T", onServer, onEtcd)).toBe(result);
});

test("the outcomes of a test and its subtests are found among the log's lines", () => {
  const log = "=== RUN   T\nI0103 a line\n--- FAIL: T (1.50s)\n    --- PASS: T/a_(b) (0.00s)\nFAIL\n";
  expect(Object.fromEntries(parseCases(log))).toEqual({ T: "FAIL", "T/a_(b)": "PASS" });
});

test.each([
  ["", 0, 0],
  ['started\n{"header":{"revision":1}}\n', 0, 0],
  ['started\nstarted\n{"header":{"revision":5}}\n{"header":{"revision":11}}\n', 14, 0],
  ['started\nstarted\n{"header":{"revision":5}}\n', 4, 1],
])("the report %j has %i writes and %i lost servers", (report, writes, lostServers) => {
  expect(parseReport(report)).toEqual({ writes, lostServers });
});
