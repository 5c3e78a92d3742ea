import { drain, kubectl } from "#/tools/kubernetes/cluster.ts";
import type { Scenario } from "../harness/scenario.ts";
import { createLoadedCluster, expectLossOf, FIRST_WORKERS, secondsSince, waitForBudget } from "../harness/workers.ts";

const ROUNDS = 5;
const MAX_GAP_MS = 1000;

export const scenario: Scenario = {
  title: "all nodes are drained in turn as fast as the budget allows, five times, with volumes that follow their pod",
  needsWorkers: true,
  run: async (test) => {
    const { cluster, clients } = await createLoadedCluster(test, {
      storage: { size: "1Gi", storageClassName: "roaming" },
    });
    const fromMs = Date.now();
    for (let round = 1; round <= ROUNDS; round++) {
      for (const worker of FIRST_WORKERS) {
        await waitForBudget(test);
        await expectLossOf(cluster, worker);
        await drain(worker);
        await kubectl("uncordon", worker.name);
      }
      test.report(`round ${round} of ${ROUNDS} has ended after ${secondsSince(fromMs)}`);
    }
    await cluster.waitUntilSettled(3);
    await clients.checkNoWriteLost(cluster);
    const { failures, longestGapMs } = await clients.since(fromMs);
    test.check(
      failures.length === 0,
      [`${failures.length} calls failed`, ...failures.slice(0, 10)].join("\n         "),
    );
    test.checkFigure(longestGapMs <= MAX_GAP_MS, `a client's longest gap was ${longestGapMs} ms`);
    test.check(cluster.observer.allMemberIds().size === 3, "the members are the same");
  },
};
