import { expect, test, vi } from "vitest";
import { productionLayout } from "#/test/bench/production/layout.ts";
import { comparisonTable } from "#/test/bench/shared/comparison-table.ts";
import { cpuUsage, perOperation, type CpuReading } from "#/test/bench/shared/cpu-usage.ts";

function reading(pid: number, seconds: number, threads: Readonly<Record<string, number>>): CpuReading {
  return { pid, seconds, threadSeconds: new Map(Object.entries(threads)) };
}

test("the busiest thread is the one that used the most time during the measurement, even if it is new", () => {
  const start = reading(1, 51, { 1: 50, 2: 1 });
  expect(cpuUsage(start, [reading(1, 57, { 1: 51, 2: 3, 3: 3 })])).toEqual({ seconds: 6, busiestThreadSeconds: 3 });
});

test("a restarted member counts with both of its processes", () => {
  const ends = [reading(1, 12, { 1: 11 }), reading(9, 4, { 9: 3, 10: 1 })];
  expect(cpuUsage(reading(1, 10, { 1: 10 }), ends)).toEqual({ seconds: 6, busiestThreadSeconds: 4 });
});

test("a cluster's time per operation is that of its busiest member", () => {
  const usages = [
    { seconds: 1, busiestThreadSeconds: 0.5 },
    { seconds: 4, busiestThreadSeconds: 3 },
  ];
  expect(perOperation(usages, 1000)).toEqual({ cpuMicros: 4000, threadMicros: 3000 });
});

test("a report puts Kvorum's busiest thread beside the whole time of etcd", () => {
  const samples = [
    { round: 1, server: "etcd", step: "get", figures: { cpuMicros: 160, threadMicros: 30 } },
    { round: 1, server: "Kvorum", step: "get", figures: { cpuMicros: 48, threadMicros: 40 } },
  ];
  const layout = productionLayout({ keys: 1, valueBytes: 1, seconds: 1 });
  const verdicts = { check: vi.fn(), checkFigure: vi.fn() };
  expect(comparisonTable(samples, [{ label: "etcd" }, { label: "Kvorum" }], layout, verdicts)).toContain(
    "Kvorum's busiest thread, and of etcd as a whole, µs | 160 | 40 | 0.25 |",
  );
});
