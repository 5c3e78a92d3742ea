import type { ClusterReason } from "../../../types/cluster/condition-reason.ts";
import type { ConditionUpdate } from "../../../types/condition.ts";
import { formatBytes } from "../../../types/format-bytes.ts";
import { survivors } from "../lifecycle/survivors.ts";
import { isOutOfReach, unhealthyPodMessage } from "../member-pod.ts";
import type { Observation } from "../observation.ts";
import { promotionObstacle, usableSurvivors } from "./promote-volume.ts";

type Update = ConditionUpdate<"FailoverPossible"> & { readonly reason: ClusterReason };

const type = "FailoverPossible";

/** Computes whether a standby would serve writes after a failover in place, so that its owner learns of it in time. */
export function failoverPossible(observation: Observation): Update {
  const best = usableSurvivors(observation)[0] ?? survivors(observation)[0];
  const silent = observation.pods.find(isOutOfReach);
  if (!best && silent) {
    const message = unhealthyPodMessage(observation, silent.ordinal);
    return { type, status: "Unknown", reason: "MembersUnreachable", message };
  }
  if (!best) return impeded("False", "no member of the standby is running");
  const { dbSize, dbSizeQuota = Infinity, space, site } = best.process;
  const rejects = "so the new primary would reject writes";
  if (dbSize >= dbSizeQuota) {
    const usage = `${best.name} has ${formatBytes(dbSize)} with a quota of ${formatBytes(dbSizeQuota)}`;
    return impeded("False", `${usage}, ${rejects}: raise spec.server.quotaBackendBytes and spec.storage.size`);
  }
  if (space?.isMemoryFull)
    return impeded(
      "False",
      `the key index fills the memory of ${best.name}, ${rejects}: raise spec.resources.limits.memory`,
    );
  if (site?.canPromote !== true) {
    const remedy = "upgrade it, or keep a backup store outside the primary's region";
    return impeded("Unknown", `the image of ${best.name} fails over only through a backup store: ${remedy}`);
  }
  const obstacle = promotionObstacle(observation, best);
  if (obstacle !== undefined) return impeded("False", obstacle);
  return { type, status: "True", reason: "FailoverReady", message: "an intact member can be promoted on its volume" };
}

function impeded(status: "False" | "Unknown", message: string): Update {
  return { type, status, reason: "FailoverImpeded", message };
}
