import { describe, expect, it } from "vitest";
import { GcPauses } from "#/server/observability/metrics/gc-pauses.ts";

const MINUTE_MS = 60_000;

function values(pauses: GcPauses, nowMs: number): Record<string, number> {
  return Object.fromEntries(
    pauses.samples(nowMs).map(({ labels, value, metricName }) => [metricName ?? String(labels["quantile"]), value]),
  );
}

describe("garbage collection pauses", () => {
  it("all quantiles are zero before the first pause", () => {
    const expected = { "0": 0, "0.25": 0, "0.5": 0, "0.75": 0, "1": 0 };
    expect(values(new GcPauses(0), 0)).toMatchObject(expected);
  });

  it("pauses are reported by quantile, with their sum and count", () => {
    const pauses = new GcPauses(0);
    for (let duration = 1; duration <= 100; duration++) pauses.add(duration, duration);
    const reported = values(pauses, 1000);
    expect(reported["0"]).toBeCloseTo(0.001, 4);
    expect(reported["0.5"]).toBeCloseTo(0.05, 3);
    expect(reported["1"]).toBeCloseTo(0.1, 3);
    expect(reported["go_gc_duration_seconds_sum"]).toBeCloseTo(5.05, 6);
    expect(reported["go_gc_duration_seconds_count"]).toBe(100);
  });

  it("a pause expires from the quantiles after five to ten minutes, but stays in the count", () => {
    const pauses = new GcPauses(0);
    pauses.add(80, 4 * MINUTE_MS);
    pauses.add(2, 6 * MINUTE_MS);
    expect(values(pauses, 9 * MINUTE_MS)["1"]).toBeCloseTo(0.08, 3);
    expect(values(pauses, 11 * MINUTE_MS)["1"]).toBeCloseTo(0.002, 4);
    expect(values(pauses, 60 * MINUTE_MS)).toMatchObject({ "1": 0, go_gc_duration_seconds_count: 2 });
  });
});
