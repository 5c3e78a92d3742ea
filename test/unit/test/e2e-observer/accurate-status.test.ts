import { describe, expect, test } from "vitest";
import { accurateStatus } from "#/test/e2e/observer/accurate-status.ts";
import { observation } from "./observations.ts";

const timestampsBetween = (fromMs: number, toMs: number): readonly number[] =>
  Array.from({ length: (toMs - fromMs) / 500 + 1 }, (_, n) => fromMs + n * 500);

describe("I7: the status is accurate", () => {
  test("accepts an outage that the status reports, or that ends within ten seconds", () => {
    const reportedOutage = timestampsBetween(0, 20_000).map((atMs) =>
      observation(atMs, { isReadable: false, isAvailable: atMs < 8000 }),
    );
    const shortOutage = timestampsBetween(20_500, 30_000).map((atMs) => observation(atMs, { isReadable: false }));
    expect(accurateStatus([...reportedOutage, observation(20_200), ...shortOutage, observation(30_400)])).toEqual([]);
  });

  test("reports Available=True after more than ten seconds of failed reads, once per outage", () => {
    const outage = timestampsBetween(0, 15_000).map((atMs) => observation(atMs, { isReadable: false }));
    expect(accurateStatus(outage)).toEqual(["10.5 s: Available is True although no read has succeeded for 10.5 s"]);
    const secondOutage = timestampsBetween(16_000, 30_000).map((atMs) => observation(atMs, { isReadable: false }));
    expect(accurateStatus([...outage, observation(15_500), ...secondOutage])).toHaveLength(2);
  });

  test("does not count the time before bootstrap as an outage", () => {
    const bootstrapObservations = timestampsBetween(0, 13_000).map((atMs) => {
      const { recordedClusterId: _, ...beforeBootstrap } = observation(atMs, { isReadable: false, isAvailable: false });
      return beforeBootstrap;
    });
    const failedReadsUntil = (toMs: number) =>
      timestampsBetween(13_500, toMs).map((atMs) => observation(atMs, { isReadable: false }));
    expect(accurateStatus([...bootstrapObservations, ...failedReadsUntil(14_000), observation(14_500)])).toEqual([]);
    expect(accurateStatus([...bootstrapObservations, ...failedReadsUntil(24_000)])).toHaveLength(1);
  });

  test("reports an observedGeneration that is ahead of the generation", () => {
    expect(accurateStatus([observation(0), observation(300, { observedGeneration: 2 })])).toEqual([
      "0.3 s: observedGeneration 2 is beyond generation 1",
    ]);
    expect(accurateStatus([observation(0, { generation: 3, observedGeneration: 2 })])).toEqual([]);
  });
});
