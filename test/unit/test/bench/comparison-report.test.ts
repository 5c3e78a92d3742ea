import { expect, test, vi } from "vitest";
import { pooledPercentile, type Histogram } from "#/test/bench/shared/histogram.ts";
import { checkMeasured, summarizeFigure, type Sample } from "#/test/bench/shared/summary.ts";
import { comparisonTable } from "#/test/bench/shared/comparison-table.ts";
import { CASES, stepName } from "#/test/bench/steady/cases.ts";
import { steadyLayout } from "#/test/bench/steady/layout.ts";

const SERVERS = [{ label: "etcd" }, { label: "Kvorum" }];

function steadySample(server: string, round: number, updateMedianMs: number, histogram: Histogram): Sample {
  const figures = { updateMedianMs, updateP99Ms: pooledPercentile([histogram], 99) };
  return { round, server, step: "one member", figures, histograms: { updateP99Ms: histogram } };
}

const STEADY_SAMPLES = [
  ...[1, 2, 3].map((round) => steadySample("etcd", round, 2, { 2: 90, 10: 10 })),
  steadySample("Kvorum", 1, 1, { 1: 100 }),
  steadySample("Kvorum", 2, 1.5, { 1.5: 100 }),
  steadySample("Kvorum", 3, 4, { 4: 90, 50: 10 }),
];

test("a pooled percentile orders the buckets by their value, and weights each round by its samples", () => {
  const histograms = [
    { "9.5": 97, "1.2e+04": 1 },
    { "100": 1, "9.5": 1 },
  ];
  expect([50, 98, 99, 100].map((percent) => pooledPercentile(histograms, percent))).toEqual([9.5, 9.5, 100, 12_000]);
});

test("there is no percentile without samples", () => {
  expect(pooledPercentile([{}], 99)).toBeNaN();
});

test("a stall in one round shows in the pooled p99, although the median of the rounds would hide it", () => {
  expect(summarizeFigure(STEADY_SAMPLES, "updateP99Ms", "Kvorum", "etcd")).toEqual({ value: 50, ratio: 5 });
});

test("the steady table has the median of the rounds with their range, also for a p99", () => {
  const samples = STEADY_SAMPLES.map(({ round, server, step, figures }) => ({ round, server, step, figures }));
  const checkFigure = vi.fn();
  expect(comparisonTable(samples, SERVERS, steadyLayout(CASES), { check: vi.fn(), checkFigure }).split("\n")).toEqual([
    "| Case | Figure | etcd | Kvorum | Kvorum ÷ etcd | Target |",
    "| --- | --- | --- | --- | --- | --- |",
    "| one member | update, median ms | 2 | 1.5 | 0.75 (0.50–2.00) | at most 1.0 |",
    "|  | update, p99 ms | 10 | 1.5 | 0.15 (0.10–5.00) | at most 1.0 |",
  ]);
  expect(checkFigure.mock.calls).toEqual([
    [true, "one member, update, median ms, Kvorum ÷ etcd: 0.75 (0.50–2.00), at most 1"],
    [true, "one member, update, p99 ms, Kvorum ÷ etcd: 0.15 (0.10–5.00), at most 1"],
  ]);
});

test.each([
  ["writeMedianMs", { zones: 0.7 }],
  ["listMedianMs", { lists: 1.3 }],
  ["cpuPercent", { one: 0.9, three: 1, zones: 0.9, regions: 0.9, idle: 1 }],
  ["anonymousMib", { one: 2, three: 2, zones: 2, regions: 2, small: 2 }],
  ["updateMedianMs", { one: 1, three: 1, zones: 1, regions: 0.6 }],
  ["updateP99Ms", { one: 1, three: 1, zones: 1, regions: 1 }],
])("each steady case has its target for %s", (figure, expected) => {
  const { target } = steadyLayout(CASES);
  expect(Object.fromEntries(CASES.map((each) => [each.name, target(stepName(each), figure)?.ratio]))).toEqual(expected);
});

test("the table marks a step with a disturbed round", () => {
  const disturbance = { stealPercent: 50, otherCpuPercent: 0, stallMs: 0 };
  const samples = [...STEADY_SAMPLES, { ...steadySample("etcd", 4, 2, { 2: 1 }), disturbance }];
  const table = comparisonTable(samples, SERVERS, steadyLayout(CASES), { check: vi.fn(), checkFigure: vi.fn() });
  expect(table).toContain("| one member **disturbed** |");
});

test("a step fails its check if it has no figures, or one that is not a number", () => {
  const check = vi.fn();
  for (const figures of [{ a: 0 }, {}, { a: 1, b: Number.NaN }]) checkMeasured({ check }, figures, "step");
  expect(check.mock.calls).toEqual([
    [true, "step"],
    [false, "step"],
    [false, "step, with no value for b"],
  ]);
});
