import { expect, test } from "vitest";
import { trendOf, type Point } from "#/test/support/metrics/trend.ts";

const series = (valueAt: (x: number) => number): Point[] => Array.from({ length: 100 }, (_, x) => [x, valueAt(x)]);

test("a steady rise has its slope, and grows by that much over the points after the warm-up", () => {
  expect(trendOf(series((x) => 1000 + 3 * x))).toEqual({ slope: 3, growth: 3 * 59, level: 1000 + 3 * 69.5 });
});

test.each<[string, (x: number) => number]>([
  ["a rise that ends within the warm-up", (x) => Math.min(x, 35) * 100],
  ["a constant with outliers at its end", (x) => (x > 95 ? 1e9 : 500)],
  ["a sawtooth", (x) => (x % 7) * 100],
])("%s does not grow", (_name, valueAt) => {
  expect(trendOf(series(valueAt)).growth).toBe(0);
});

test("a slow rise shows beneath a sawtooth and outliers", () => {
  const { slope } = trendOf(series((x) => x + (x % 5) * 10 + (x % 31 === 0 ? 1e6 : 0)));
  expect(slope).toBeCloseTo(1, 1);
});

test("too few points are refused, so that a short run cannot pass without evidence", () => {
  expect(() => trendOf(series((x) => x).slice(0, 4))).toThrow("4 points are too few for a trend");
});
