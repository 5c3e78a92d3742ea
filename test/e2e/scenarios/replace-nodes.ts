import { deleteWorker, drain, startWorkers, WORKERS } from "#/tools/kubernetes/cluster.ts";
import type { Scenario } from "../harness/scenario.ts";
import {
  createLoadedCluster,
  expectLossOf,
  FIRST_WORKERS,
  productionSettings,
  secondsSince,
} from "../harness/workers.ts";

export const scenario: Scenario = {
  title: "every node is replaced as in a node pool's upgrade, with local volumes and no manual step",
  needsWorkers: true,
  run: async (test) => {
    const { cluster, clients } = await createLoadedCluster(test, {
      ...productionSettings(),
      autoReplace: { nodeGoneFor: "1m" },
    });
    const fromMs = Date.now();
    for (const [index, old] of FIRST_WORKERS.entries()) {
      await startWorkers([WORKERS[index + FIRST_WORKERS.length]]);
      // The budget refuses the drain until the previous member has been replaced.
      await cluster.waitUntilSettled(3, 400_000);
      await expectLossOf(cluster, old);
      await drain(old);
      await deleteWorker(old);
      test.report(`${old.name} is deleted after ${secondsSince(fromMs)}`);
    }
    await cluster.waitUntilSettled(3, 400_000);
    await test.kubectl("wait", "etcdcluster/x", "--for=condition=Ready", "--timeout=60s");
    test.check(cluster.observer.allMemberIds().size === 6, `each member was replaced once, in ${secondsSince(fromMs)}`);
    await clients.checkNoWriteLost(cluster);
    const { failures, longestGapMs } = await clients.since(fromMs);
    test.report(`${failures.length} calls failed, and a client's longest gap was ${longestGapMs} ms`);
  },
};
