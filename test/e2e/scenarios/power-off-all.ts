import { setTimeout as sleep } from "node:timers/promises";
import { powerOff, startWorkers } from "#/tools/kubernetes/cluster.ts";
import type { Scenario } from "../harness/scenario.ts";
import {
  createLoadedCluster,
  expectLossOf,
  FIRST_WORKERS,
  productionSettings,
  secondsSince,
} from "../harness/workers.ts";

/** Long enough for Kubernetes to mark the nodes as unreachable. */
const OUTAGE_MS = 70_000;

export const scenario: Scenario = {
  title: "all workers lose power, and the cluster is ready again after their start with no manual step",
  needsWorkers: true,
  run: async (test) => {
    const { cluster, clients } = await createLoadedCluster(test, productionSettings());
    await expectLossOf(cluster, ...FIRST_WORKERS);
    await Promise.all(FIRST_WORKERS.map(powerOff));
    await sleep(OUTAGE_MS);
    const fromMs = Date.now();
    await startWorkers(FIRST_WORKERS);
    await clients.waitUntilAllWrite();
    test.report(`every client writes again ${secondsSince(fromMs)} after the power returned`);
    await cluster.waitUntilSettled(3);
    await test.kubectl("wait", "etcdcluster/x", "--for=condition=Ready", "--timeout=110s");
    test.check(cluster.observer.allMemberIds().size === 3, `the same members are ready after ${secondsSince(fromMs)}`);
    await clients.checkNoWriteLost(cluster);
    // No operator ran that could have reported the outage.
    await test.checkInvariants(cluster, { except: ["I7"] });
  },
};
