import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import { findCondition } from "../../types/condition.ts";
import type { JobProblem } from "../backup/job-outcome.ts";
import type { RestoreObservation } from "./restore-progress.ts";

/** How long a restore may wait for a node before it begins. It must not replace the data days after its request. */
const BEGIN_LIMIT_MS = 3_600_000;
/** How long the cluster may be stopped before a restore that waits for a node rolls back. */
const STOPPED_LIMIT_MS = 300_000;

/** Returns the failure of an in-place restore that has waited too long for a node, and has changed no data yet. */
export function nodeWaitFailure(
  { nowMs, restore }: RestoreObservation,
  { status }: EtcdCluster,
): JobProblem | undefined {
  const ready = findCondition(status?.conditions, "Ready");
  if (ready?.reason !== "RestoreBlocked") return undefined;
  const { restoring, seed } = status ?? {};
  const canRollBack =
    restoring?.restoreUID === restore.metadata.uid && restoring.formerClusterID !== undefined && !seed;
  const isOverdue = restoring
    ? canRollBack && nowMs - Date.parse(restoring.startedAt) >= STOPPED_LIMIT_MS
    : nowMs - Date.parse(restore.status?.startedAt ?? "") >= BEGIN_LIMIT_MS;
  return isOverdue ? { reason: "NodeUnavailable", message: ready.message } : undefined;
}
