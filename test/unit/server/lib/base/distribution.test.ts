import { describe, expect, test } from "vitest";
import { Distribution, doublingBounds } from "#/server/lib/base/distribution.ts";

describe("a distribution", () => {
  test("counts a value in its bucket and all higher ones, with inclusive bounds", () => {
    const distribution = new Distribution([1, 2, 4]);
    for (const value of [0.5, 1, 1.5, 4, 4.5]) distribution.observe(value);
    expect(distribution.cumulative).toEqual([2, 3, 4]);
    expect(distribution.count).toBe(5);
    expect(distribution.sum).toBe(11.5);
  });

  test("starts with zero counts and a zero sum", () => {
    const { cumulative, count, sum } = new Distribution([1]);
    expect({ cumulative, count, sum }).toEqual({ cumulative: [0], count: 0, sum: 0 });
  });
});

test("doublingBounds doubles each bound", () => {
  expect(doublingBounds(0.001, 4)).toEqual([0.001, 0.002, 0.004, 0.008]);
});
