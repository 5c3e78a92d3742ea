import { expect, test, vi } from "vitest";
import { BASELINE_COMMIT } from "#/tools/verify/baseline-commit.ts";
import { LISTS } from "#/tools/verify/lists.ts";
import { productionLayout } from "#/test/bench/production/layout.ts";
import { comparisonTable } from "#/test/bench/shared/comparison-table.ts";
import { earlierCommit } from "#/test/bench/shared/earlier-commit.ts";
import { extraContenders } from "#/test/bench/shared/extra-contenders.ts";
import type { TableLayout } from "#/test/bench/shared/table.ts";
import { steadyLayout } from "#/test/bench/steady/layout.ts";
import { LAST_RELEASE } from "#/test/integration/promises/releases.ts";

const HASH = "1a2b3c4d".repeat(5);
const STEADY = steadyLayout([]);
const PRODUCTION = productionLayout({ keys: 1, valueBytes: 1, seconds: 1 });

/** Renders rounds in which etcd measured 150, the commit 300, and Kvorum the given values. */
function judge(layout: TableLayout, figure: string, values: readonly number[]) {
  const samples = values.flatMap((Kvorum, round) =>
    Object.entries({ etcd: 150, Kvorum, abc: 300 }).map(([server, value]) => ({
      round,
      server,
      step: "step",
      figures: { [figure]: value },
    })),
  );
  const servers = [{ label: "etcd" }, { label: "Kvorum" }, { label: "abc", isReference: true }];
  const verdicts = { check: vi.fn(), checkFigure: vi.fn() };
  return { ...verdicts, lines: comparisonTable(samples, servers, layout, verdicts).split("\n") };
}

test("a commit's column is labelled by its hash, and starts its cached build with its own flags", () => {
  const also = ["v1", "source-3.7", "HEAD~2 --a=1"];
  const contenders = extraContenders(also, undefined, (name) => earlierCommit(name, () => HASH));
  expect(contenders.map(({ label, flags, isReference }) => [label, flags, isReference])).toEqual([
    ["1a2b3c4d", [], true],
    ["Kvorum 3", [], undefined],
    ["1a2b3c4d 4", ["--a=1"], true],
  ]);
  expect(contenders[0]?.binary.command[0]).toMatch(/releases.1a2b3c4d.dist.bin.etcd$/);
});

test("a released commit is built as that release", () => {
  expect(earlierCommit("v0", () => LAST_RELEASE.commit)).toEqual(LAST_RELEASE);
});

test.each(["../before/dist/bin/etcd", "my-etcd"])("%s is a program", (name) => {
  expect(earlierCommit(name, () => undefined)).toBeUndefined();
});

test.each([
  ["1a2b3c4d", "false", "check the name"],
  ["HEAD~9", "true", "git fetch --unshallow"],
])("the error for the missing commit %s says what to do", (name, isShallow, advice) => {
  expect(() => earlierCommit(name, (...args) => (args.includes("--verify") ? undefined : isShallow))).toThrow(advice);
});

test("the table marks a regression, and judges no target for the earlier commit", () => {
  const { lines, checkFigure } = judge(STEADY, "updateMedianMs", [450]);
  expect(lines[0]).toBe("| Case | Figure | etcd | Kvorum | abc | Kvorum ÷ etcd | abc ÷ etcd | Kvorum ÷ abc | Target |");
  expect(lines[2]).toContain("| 150 | 450 | 300 | 3.00 **missed** | 2.00 | 1.50 **regressed** |");
  expect(checkFigure).toHaveBeenCalledOnce();
});

test.each([
  ["writeMedianMs", [400], [true], STEADY],
  ["writeMedianMs", [401], [false], STEADY],
  ["writeMedianMs", [300, 900, 100], [true], STEADY],
  ["updateP99Ms", [900], [], STEADY],
  ["writtenPerByte", [900], [], STEADY],
  ["startDelayMedianMs", [900], [], STEADY],
  ["roundTripMedianMs", [900], [], STEADY],
  ["warmPerSecond", [200], [true], PRODUCTION],
  ["warmPerSecond", [199], [false], PRODUCTION],
  ["warmPerSecond", [900], [true], PRODUCTION],
  ["seconds", [401], [false], PRODUCTION],
  ["longestWaitMs", [900], [], PRODUCTION],
])("beside a commit's 300, %s of %j gives the checks %j", (figure, values, expected, layout) => {
  expect(judge(layout, figure, values).check.mock.calls.map(([isPassed]) => isPassed === true)).toEqual(expected);
});

test("verify runs two benchmarks beside the pinned commit, and CI runs no benchmark", () => {
  const pinned = LISTS.all.filter(({ args }) => args.includes(BASELINE_COMMIT));
  expect(pinned?.map(({ name }) => name)).toEqual(["bench-production", "bench-steady"]);
  expect(LISTS.ci.filter(({ program }) => program.includes("test/bench/bench.ts"))).toEqual([]);
});
