import { expect, test, vi } from "vitest";
import { productionLayout } from "#/test/bench/production/layout.ts";
import { roundParts } from "#/test/bench/production/round.ts";
import { STEPS } from "#/test/bench/production/steps.ts";
import { summarizeFigure, type Sample } from "#/test/bench/shared/summary.ts";
import { comparisonTable } from "#/test/bench/shared/comparison-table.ts";
import { findTarget } from "#/test/bench/production/targets.ts";

const SMALL_WORKLOAD = { keys: 100_000, valueBytes: 1024, seconds: 6 };
const GET_STEP = "random get, 100 clients";

function samplesForRounds(step: string, figure: string, byServer: Record<string, readonly number[]>): Sample[] {
  return Object.entries(byServer).flatMap(([server, values]) =>
    values.map((value, round) => ({ round, server, step, figures: { [figure]: value } })),
  );
}

test("a ratio is the median of each round's ratio, not the ratio of the medians", () => {
  const samples = samplesForRounds(GET_STEP, "p99Ms", { etcd: [10, 20, 40], Kvorum: [30, 10, 80] });
  expect(summarizeFigure(samples, "p99Ms", "Kvorum", "etcd")).toEqual({ value: 30, ratio: 2, range: [0.5, 3] });
});

test("there is no ratio if the baseline is zero in a round", () => {
  const samples = samplesForRounds(GET_STEP, "cpuMicros", { etcd: [0, 0, 80], Kvorum: [5, 5, 5] });
  expect(summarizeFigure(samples, "cpuMicros", "Kvorum", "etcd")).toEqual({ value: 5, ratio: undefined });
});

test("the table marks a rate below its target and a time above its target", () => {
  const samples = [
    ...samplesForRounds(GET_STEP, "warmPerSecond", { etcd: [1000], A: [1500], B: [1400] }),
    ...samplesForRounds("snapshot", "seconds", { etcd: [2], A: [2.5], B: [1] }),
  ];
  const servers = ["etcd", "A", "B"].map((label) => ({ label }));
  const layout = productionLayout(SMALL_WORKLOAD);
  expect(comparisonTable(samples, servers, layout, { check: vi.fn(), checkFigure: vi.fn() }).split("\n")).toEqual([
    "| Step | Figure | etcd | A | B | A ÷ etcd | B ÷ etcd | Target |",
    "| --- | --- | --- | --- | --- | --- | --- | --- |",
    `| ${GET_STEP} | per second, warm | 1,000 | 1,500 | 1,400 | 1.50 | 1.40 **missed** | at least 1.5 |`,
    "| snapshot | time, s | 2 | 2.5 | 1 | 1.25 **missed** | 0.50 | at most 1.2 |",
  ]);
});

test("the step with slow syncs is repeated apart from the steps that share the filled store", () => {
  expect(roundParts(STEPS).map(({ steps }) => steps)).toEqual([STEPS.slice(0, -1), STEPS.slice(-1)]);
});

test.each([
  [100_000, 1024, [1, 1.5, 1.2, 1.2, 1.3, 1.2]],
  [1_000_000, 1024, [1.2, 1.5, 1.3, 1.6, 2]],
  [1_000_000, 10_240, [1, 1, 1, 1, 1]],
  [100_000, 4096, [1, 1.2, 1.2, 1.2, 1.2, 1.2]],
  [2000, 1024, []],
])("the steps have the expected targets for %i keys of %i bytes", (keys, valueBytes, expected) => {
  const ratios = STEPS.flatMap(({ name }) => findTarget(name, "warmPerSecond", { keys, valueBytes })?.ratio ?? []);
  expect(ratios).toEqual(expected);
});

test("with values of 4 KiB, only the memory after maintenance has a target", () => {
  const targets = STEPS.map(({ name }) => [
    name,
    findTarget(name, "anonymousMib", { keys: 100_000, valueBytes: 4096 }),
  ]);
  expect(Object.fromEntries(targets)).toEqual({ defragmentation: { bound: "at most", ratio: 1.5 } });
});
