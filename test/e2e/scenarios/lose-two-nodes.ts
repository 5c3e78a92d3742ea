import { deleteWorker, powerOff, startWorkers, WORKERS } from "#/tools/kubernetes/cluster.ts";
import { findCondition } from "../harness/cluster-under-test.ts";
import { followRunbook, waitForReason } from "../harness/follow-runbook.ts";
import { checkPluginSucceeds } from "../harness/run-plugin.ts";
import type { Scenario } from "../harness/scenario.ts";
import { createLoadedCluster, FIRST_WORKERS, podOn, productionSettings, secondsSince } from "../harness/workers.ts";

export const scenario: Scenario = {
  title: "two of three nodes are lost for good, and kubectl kvorum recover works as the runbook says",
  needsS3: true,
  needsWorkers: true,
  run: async (test) => {
    const { cluster: original, clients } = await createLoadedCluster(test, productionSettings());
    // The recovery needs the volume of x-0, so losing that one is the harder case.
    const pods = await Promise.all(FIRST_WORKERS.map(async (worker) => (await podOn(original, worker)).metadata.name));
    const lost = FIRST_WORKERS.filter((_, index) => pods[index] !== "x-2");
    // A write that the survivor lacks would be lost by design. A leader has every acknowledged write.
    await original.moveLeaderTo(2);
    await test.checkInvariants(original);
    const cluster = test.observe("x", 0);
    const fromMs = Date.now();
    await Promise.all(lost.map(powerOff));
    await waitForReason(test, "QuorumHealthy", "QuorumLost");
    test.report(`the status reports the lost quorum after ${secondsSince(fromMs)}`);
    await waitForReason(test, "RecoveryPossible", "NodeUnreachable");

    await startWorkers(lost.map((worker) => WORKERS[WORKERS.indexOf(worker) + FIRST_WORKERS.length]));
    const repairMs = Date.now();
    for (const worker of lost) await deleteWorker(worker);
    for (const POD of ["x-0", "x-1"]) await followRunbook(test, "members.md#replace-the-disk", { POD });
    await cluster.waitFor(
      "a recovery is possible",
      ({ status }) => findCondition(status.conditions, "RecoveryPossible")?.status === "True",
    );
    await checkPluginSucceeds(test, ["recover", "x", "--yes"], /x is recovered/);
    await cluster.waitUntilSettled(3);
    test.report(`three members serve again ${secondsSince(repairMs)} after the first command`);
    await clients.checkNoWriteLost(cluster);
    await test.checkInvariants(cluster, { except: ["I3", "I4", "I7"] });
  },
};
