import type { Finding } from "../../../types/cluster/operator-report.ts";
import { formatBytes } from "../../../../server/lib/base/format-bytes.ts";
import { canRestartOnNode } from "../lifecycle/node-obstacles.ts";
import { survivors } from "../lifecycle/survivors.ts";
import { isOutOfReach, unhealthyPodMessage } from "../member-pod.ts";
import type { Observation } from "../observation.ts";
import { promotionObstacle, usableSurvivors } from "./promote-volume.ts";

/** Computes whether a standby would serve writes after a failover in place, so that its owner learns of it in time. */
export function failoverFinding(observation: Observation): Finding {
  const { name, paused } = observation.cluster;
  if (paused) return impeded(`${name} is paused: set spec.paused to false`);
  const usable = usableSurvivors(observation);
  const best = usable[0] ?? survivors(observation)[0];
  const silent = observation.pods.find(isOutOfReach);
  if (!best && silent) {
    const message = unhealthyPodMessage(observation, silent.ordinal);
    return { status: "Unknown", reason: "MembersUnreachable", message };
  }
  if (!best) return impeded("no member of the standby is running");
  const { dbSize, dbSizeQuota = Infinity, space } = best.process;
  const rejects = "so the new primary would reject writes";
  if (dbSize >= dbSizeQuota) {
    const usage = `${best.name} has ${formatBytes(dbSize)} with a quota of ${formatBytes(dbSizeQuota)}`;
    return impeded(`${usage}, ${rejects}: raise spec.server.quotaBackendBytes and spec.storage.size`);
  }
  if (space?.isMemoryFull)
    return impeded(`the key index fills the memory of ${best.name}, ${rejects}: raise spec.resources.limits.memory`);
  const obstacle = promotionObstacle(observation, best);
  if (obstacle !== undefined) return impeded(obstacle);
  if (!usable.some(({ ordinal }) => canRestartOnNode(observation, ordinal)))
    return impeded(`a failover restarts ${best.name}, whose node is cordoned or down: uncordon or repair that node`);
  return { status: "True", reason: "FailoverReady", message: "an intact member can be promoted on its volume" };
}

function impeded(message: string): Finding {
  return { status: "False", reason: "FailoverImpeded", message };
}
