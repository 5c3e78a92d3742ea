import { expect, test } from "vitest";
import { memoryLimits, storeLimits } from "../../../server/memory/limits.ts";

const MIB = 1024 * 1024;

test.each([
  [512, 32, 128, 128],
  [8192, 256, 2048, 1024],
  [65_536, 256, 16_384, 4096],
])(
  "%i MiB of memory allow %i MiB for responses, %i for one response and %i in transit",
  (memory, budget, maxResponse, transit) => {
    expect(memoryLimits(memory * MIB)).toEqual({
      responseBudgetBytes: budget * MIB,
      maxResponseBytes: maxResponse * MIB,
      maxTransitBytes: transit * MIB,
      requestBudgetBytes: (budget / 2) * MIB,
      connectionBudgetBytes: 2 * transit * MIB,
    });
  },
);

test.each([
  [256, true, 16],
  [512, true, 48],
  [1024, true, 256],
  [16_384, true, 4096],
  [1024, false, 256],
  [65_536, false, 512],
])("with %i MiB of memory (container limit: %s), the value cache may grow to %i MiB", (memory, hasLimit, cache) => {
  expect(storeLimits(memory * 2 ** 20, hasLimit).valueCacheBytes).toBe(cache * 2 ** 20);
});

test("the Raft log in memory grows with a container limit, but not with the size of the machine", () => {
  expect([storeLimits(4096 * MIB, true).logBytes, storeLimits(65_536 * MIB, false).logBytes]).toEqual([
    256 * MIB,
    32 * MIB,
  ]);
});

test("the data memory limit leaves headroom for the process, and is at least a quarter of a small container limit", () => {
  expect([96, 256, 512].map((memory) => storeLimits(memory * MIB, true).dataMemoryBytes / MIB)).toEqual([24, 128, 352]);
});
