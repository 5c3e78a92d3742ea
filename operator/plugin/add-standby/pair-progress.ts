import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import { findCondition, isTrue } from "../../types/condition.ts";
import { clusterProgress, heldUp, labeled, type Progress } from "../follow.ts";
import { joinProgress } from "../standby/join-progress.ts";

/** Follows a standby until it has joined. Its first wait is for the primary's rollout, so that is shown instead. */
export function pairJoinProgress(primary: EtcdCluster, standby: EtcdCluster): Progress {
  const progress = named(standby, joinProgress(standby));
  const { reason } = findCondition(primary.status?.conditions, "Ready") ?? {};
  const isHeldUp = progress.state === "Running" && (reason === "RolloutStalled" || reason === "RolloutBlocked");
  return busy(primary) ?? (isHeldUp ? named(primary, clusterProgress(primary, [], undefined)) : progress);
}

/** Follows both sites until they run with their current specs, and agree that a switchover is possible. */
export function switchoverReadiness(primary: EtcdCluster, standby: EtcdCluster): Progress {
  const waiting = busy(primary) ?? busy(standby);
  if (waiting) return waiting;
  const [own, other] = [standby, primary].map(({ status }) => findCondition(status?.conditions, "SwitchoverPossible"));
  const obstacle = own?.status === "True" ? other : own;
  if (obstacle?.status !== "True")
    return heldUp(`a switchover is not possible yet: ${obstacle?.message ?? "the roles are changing"}`);
  const message = `${standby.metadata.name} is the standby of ${primary.metadata.name}, and a switchover is possible`;
  return { state: "Done", message };
}

function busy(cluster: EtcdCluster): Progress | undefined {
  const { metadata, status } = cluster;
  const policy = findCondition(status?.conditions, "PolicyApplied");
  const isRefused = findCondition(status?.conditions, "Ready")?.reason === "ObjectRefused";
  if (status?.observedGeneration !== metadata.generation || isTrue(status?.conditions, "Progressing") || isRefused)
    return named(cluster, clusterProgress(cluster, [], undefined));
  if (policy?.reason !== "PolicyPending") return undefined;
  return named(cluster, heldUp(policy.message));
}

function named({ metadata }: EtcdCluster, progress: Progress): Progress {
  return labeled(metadata.name, progress);
}
