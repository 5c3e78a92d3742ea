import { waitUntil } from "#/test/support/time/wait-until.ts";
import type { Scenario } from "../harness/scenario.ts";

const WRITES_PER_SECOND = 200;
const MAX_WRITE_GAP_MS = 2000;
const SIZES = [3, 5, 3, 1] as const;

/** Scales from one member to five and back under 200 writes per second. */
export const scenario: Scenario = {
  title: "1 → 3 → 5 → 3 → 1 under 200 writes/s",
  run: async (test) => {
    const cluster = await test.createCluster("x", { replicas: 1 }, { writesPerSecond: WRITES_PER_SECOND });
    await cluster.waitUntilSettled(1);
    for (const size of SIZES) {
      const fromMs = performance.now();
      await cluster.scale(size);
      const time = await cluster.waitUntilSettled(size);
      const gapMs = cluster.observer.writer.longestGapMs(fromMs);
      test.checkFigure(
        gapMs <= MAX_WRITE_GAP_MS,
        `to ${String(size)} in ${time}, longest write gap ${gapMs.toFixed(0)} ms`,
      );
    }
    const [claims, members] = [await cluster.claims(), cluster.observer.allMemberIds()];
    test.check(claims.size === 1 && claims.has("data-x-0"), `one claim is left: ${[...claims.keys()].join(", ")}`);
    test.check(members.size === 5, `${String(members.size)} members existed in total`);
    await waitUntil("the certificates of the removed members are deleted", async () => {
      const secrets = await test.kubectl("get", "secrets", "--output=name");
      return !/x-kvorum-member-[1-4]/.test(secrets) || undefined;
    });
    const gapMs = cluster.observer.writer.longestGapMs();
    cluster.checkWriteRate(WRITES_PER_SECOND);
    test.checkFigure(gapMs <= MAX_WRITE_GAP_MS, `longest write gap overall: ${gapMs.toFixed(0)} ms`);
  },
};
