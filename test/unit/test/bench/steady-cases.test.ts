import { expect, test, vi } from "vitest";
import { must } from "#/server/lib/base/assert.ts";
import { comparisonTable } from "#/test/bench/shared/comparison-table.ts";
import { CASES, describeExtent, type SteadyCase } from "#/test/bench/steady/cases.ts";
import { steadyLayout } from "#/test/bench/steady/layout.ts";
import { selectCases, steadyCommand } from "#/test/bench/steady/options.ts";
import { wakeUpsBetween } from "#/test/bench/steady/wake-ups.ts";

function casesOf(args: string): readonly SteadyCase[] {
  return selectCases(steadyCommand().parse(args.split(" "), { from: "user" }));
}

test("options override every case's own values, but add no load and no quiet time", () => {
  expect(casesOf("--case one --case small --case idle --rate 7 --quiet 8 --seconds 9 --aging 6")).toMatchObject([
    { rate: 7, quietSeconds: 0, seconds: 9, agingUpdates: 6, warmUpSeconds: 20, pods: 30_000 },
    { rate: 7, quietSeconds: 8, seconds: 9, agingUpdates: 6, warmUpSeconds: 180, pods: 10_000 },
    { rate: 0, quietSeconds: 0, seconds: 9, agingUpdates: 0, warmUpSeconds: 30, pods: 1000 },
  ]);
});

test.each([
  ["--case small", []],
  ["--case small --seconds 600 --quiet 600", []],
  ["--case small --warm-up 179", ["load"]],
  ["--case small --rate 99", ["load"]],
  ["--case small --seconds 119 --quiet 299", ["load", "quiet time"]],
  ["--case one --seconds 1", []],
])("with %s, the report calls %j shortened", (args, expected) => {
  const warnings = describeExtent(must(casesOf(args)[0])).matchAll(/The ([a-z ]+) was shortened/g);
  expect(Array.from(warnings, ([, phase]) => phase)).toEqual(expected);
});

test.each([
  [90, true],
  [91, false],
])("%d MiB after the quiet time meet the target: %s", (quietAnonymousMib, isMet) => {
  const servers = [{ label: "etcd" }, { label: "Kvorum" }];
  const samples = servers.map(({ label }) => ({
    round: 1,
    server: label,
    step: "small",
    figures: { quietAnonymousMib },
  }));
  const checkFigure = vi.fn();
  comparisonTable(samples, servers, steadyLayout(CASES), { check: vi.fn(), checkFigure });
  expect(checkFigure).toHaveBeenCalledExactlyOnceWith(isMet, expect.any(String));
});

test("wake-ups include those of a new thread, and a thread that has exited takes none away", () => {
  const start = new Map(Object.entries({ 1: 100, 2: 500 }));
  expect(wakeUpsBetween(start, new Map(Object.entries({ 1: 130, 3: 4 })))).toBe(34);
});
