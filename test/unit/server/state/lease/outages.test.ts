import * as fc from "fast-check";
import { expect, test } from "vitest";
import { Outages } from "#/server/state/lease/outages.ts";

test("each millisecond of overlapping outages counts exactly once", async () => {
  await fc.assert(
    fc.property(fc.array(fc.tuple(fc.nat(20), fc.nat(50)), { maxLength: 40 }), (steps) => {
      const [outages, covered] = [new Outages(), new Set()];
      let [nowMs, totalMs] = [100, 0];
      for (const [elapsedMs, lengthMs] of steps) {
        nowMs += elapsedMs;
        for (let ms = nowMs - lengthMs; ms < nowMs; ms++) covered.add(ms);
        totalMs += outages.add(nowMs - lengthMs, nowMs);
        expect(totalMs).toBe(covered.size);
      }
    }),
  );
});
