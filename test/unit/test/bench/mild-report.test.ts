import { readFileSync } from "node:fs";
import { describe, expect, test } from "vitest";
import { ASSERTIONS, type Evidence } from "#/test/bench/faults/mild/assertions.ts";
import { findings, judge } from "#/test/bench/faults/mild/judge.ts";
import { resultTable } from "#/test/bench/faults/mild/result-table.ts";

const CASE = { asserts: ["calls"], kvorumOnly: ["keepalives"] } as const;
const LOST_LEASE: Evidence = {
  members: 1,
  observations: [],
  rounds: [],
  stored: new Map(),
  expiredKeepAlives: [0],
  hashes: new Map(),
};

describe("the report of the mild faults", () => {
  test.each([
    ["fails Kvorum", true, [true, false]],
    ["is no check on etcd", false, [true]],
  ])("a violated assertion that is required only of Kvorum %s", (_title, isKvorum, expected) => {
    const checks: boolean[] = [];
    const verdicts = { check: (isPassed: boolean) => checks.push(isPassed) > 0, report: () => undefined };
    for (const finding of findings(CASE, LOST_LEASE, isKvorum)) judge(verdicts, finding, false);
    expect(checks).toEqual(expected);
  });

  test("the table tells a failure from an excused violation and from a run that did not finish", () => {
    const results = [
      { name: "cut", server: "etcd", findings: findings(CASE, LOST_LEASE, false) },
      { name: "cut", server: "new", findings: findings(CASE, LOST_LEASE, true) },
    ];
    const contenders = ["etcd", "new", "old"].map((label) => ({ label }));
    expect(
      resultTable(results, { cases: [{ name: "cut" }], contenders })
        .split("\n")
        .at(-1),
    ).toBe("| `cut` | passed (not required and not met: keepalives) | **failed:** keepalives | **did not finish** |");
  });

  test("the manual has a row for each assertion", () => {
    const page = readFileSync("docs/performance/faults.md", "utf8");
    const names = Object.keys(ASSERTIONS);
    expect(names.filter((name) => !page.includes(`\n| \`${name}\` `))).toEqual([]);
  });
});
