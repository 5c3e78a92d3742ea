import { expect, test, vi } from "vitest";
import { fileLimitProblem } from "#/test/bench/crowd/file-limit.ts";
import { CROWD_LAYOUT } from "#/test/bench/crowd/layout.ts";
import { DEFAULT_AGENTS, sizesFor } from "#/test/bench/crowd/sizes.ts";
import { comparisonTable } from "#/test/bench/shared/comparison-table.ts";

/** Renders one figure, with a value for each round of each server. */
function report(figure: string, values: Readonly<Record<string, readonly number[]>>): [row: string, met: unknown[]] {
  const samples = Object.entries(values).flatMap(([server, rounds]) =>
    rounds.map((value, index) => ({ round: index + 1, server, step: "phase", figures: { [figure]: value } })),
  );
  const servers = Object.keys(values).map((label) => ({ label, isReference: label === "earlier" }));
  const checkFigure = vi.fn();
  const table = comparisonTable(samples, servers, CROWD_LAYOUT, { check: vi.fn(), checkFigure });
  return [table.split("\n")[2] ?? "", checkFigure.mock.calls.map(([isMet]: readonly unknown[]) => isMet)];
}

test("a loss in one round misses the target, although the median is zero and etcd's zero gives no ratio", () => {
  expect(report("lostLeases", { etcd: [0, 0, 0], Kvorum: [0, 7, 0] })).toEqual([
    "| phase | leases lost | 0 | 7 | 7 more **missed** | no more than etcd |",
    [false],
  ]);
});

test.each([
  [[0, 0], "equal"],
  [[2, 3], "5 fewer"],
])("failures meet the target unless they exceed etcd's %j", (etcd, text) => {
  const [row, met] = report("failedCalls", { etcd, Kvorum: [0, 0] });
  expect(row).toContain(`| ${text} |`);
  expect(met).toEqual([true]);
});

test("the failures of an earlier commit are shown and not judged", () => {
  expect(report("missedEvents", { etcd: [0], Kvorum: [0], earlier: [4] })).toEqual([
    "| phase | events missed | 0 | 0 | 4 | equal | 4 more | 4 fewer | no more than etcd |",
    [true],
  ]);
});

test("a renewal may cost half of etcd's CPU time", () => {
  expect([50, 51].flatMap((micros) => report("renewalMicros", { etcd: [100], Kvorum: [micros] })[1])).toEqual([
    true,
    false,
  ]);
});

test("ten times the agents may cost twelve times the CPU time, even in a run without etcd", () => {
  expect([12, 12.5].flatMap((growth) => report("cpuGrowth", { Kvorum: [growth] })[1])).toEqual([true, false]);
});

test("every watch that resumes has a whole number of revisions", () => {
  for (const agents of [21, DEFAULT_AGENTS]) {
    const { revisions, fewWatches, manyWatches } = sizesFor(agents);
    expect([revisions % fewWatches, revisions % manyWatches]).toEqual([0, 0]);
  }
});

const limits = (hard: string): string => `Max processes  100  100  processes\nMax open files  1024  ${hard}  files\n`;

test("a hard limit on open files that is too low is reported with the value that the run needs", () => {
  expect(fileLimitProblem(limits("4096"), 5000)).toMatch(/hard limit is 4096\. Raise it with "ulimit -n 6000"/);
});

test.each(["6000", "unlimited"])("a low soft limit is no problem under a hard limit of %s", (hard) => {
  expect(fileLimitProblem(limits(hard), 5000)).toBeUndefined();
});
