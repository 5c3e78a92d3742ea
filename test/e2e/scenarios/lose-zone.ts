import { powerOff, startWorkers, WORKERS } from "#/tools/kubernetes/cluster.ts";
import { followRunbook } from "../harness/follow-runbook.ts";
import type { Scenario } from "../harness/scenario.ts";
import {
  createLoadedCluster,
  expectLossOf,
  FIRST_WORKERS,
  podOn,
  productionSettings,
  secondsSince,
  operatorWorker,
} from "../harness/workers.ts";

export const scenario: Scenario = {
  title: "a zone is lost for good, and the runbooks restore three voters",
  needsWorkers: true,
  run: async (test) => {
    const { cluster, clients } = await createLoadedCluster(test, productionSettings());
    const spared = await operatorWorker();
    const lost = FIRST_WORKERS.find((worker) => worker !== spared);
    // Each member needs its own node, so another zone has a spare one.
    await startWorkers([WORKERS.findLast(({ zone }) => zone === spared.zone)]);
    const pod = (await podOn(cluster, lost)).metadata.name;
    await expectLossOf(cluster, lost);
    const fromMs = Date.now();
    await powerOff(lost);
    await cluster.waitFor("the status names the node", ({ status }) =>
      JSON.stringify(status.conditions).includes(lost.name),
    );
    test.report(`the status names ${lost.name} after ${secondsSince(fromMs)}`);

    const repairMs = Date.now();
    await followRunbook(test, "members.md#fence-the-node", { NODE: lost.name });
    await followRunbook(test, "members.md#replace-the-member", { POD: pod });
    await cluster.waitUntilSettled(3);
    test.check(cluster.observer.allMemberIds().size === 4, `one member was replaced, in ${secondsSince(repairMs)}`);
    await clients.checkNoWriteLost(cluster);
  },
};
