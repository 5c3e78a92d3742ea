import { expect, test } from "vitest";
import { WriteTimes } from "#/test/external/server/api/control-plane/write-times.ts";

test("computes percentiles over all writes, and the longest gap between acknowledgments", () => {
  const times = new WriteTimes();
  for (let n = 1; n <= 100; n++) times.record(n * 10 - n, n * 10);
  times.record(1000, 1500);
  expect([times.count, times.percentile(0.5), times.percentile(0.99), times.longestGapMs]).toEqual([101, 51, 100, 500]);
});

test("one write has no gap", () => {
  const times = new WriteTimes();
  times.record(5000, 5010);
  expect(times.longestGapMs).toBe(0);
});
