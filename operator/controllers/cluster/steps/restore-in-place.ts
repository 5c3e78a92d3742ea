import { failpoint } from "../../../config/failpoint.ts";
import { clusterKind } from "../../../kube/kvorum-kinds.ts";
import { keyOf, keyText } from "../../../kube/object-key.ts";
import { patchStatus } from "../../../kube/patch-status.ts";
import { claimAt } from "../../../plan/cluster/member-pod.ts";
import type { Promotion } from "../../../plan/cluster/promotion.ts";
import type {
  AbandonReplacement,
  BeginReplacement,
  EndReplacement,
  ForgetSeed,
  Step,
  UseSurvivorVolume,
} from "../../../plan/cluster/step.ts";
import { recoveryId } from "../../../resources/backup/recovery-id.ts";
import { failoverBackups } from "../../../resources/backup/requested-backup.ts";
import { incarnationAfterRestore } from "../../../types/cluster/incarnation.ts";
import { timestamp } from "../../../types/condition.ts";
import type { EtcdCluster } from "../../../types/cluster/etcd-cluster.ts";
import type { EtcdClusterStatus } from "../../../types/cluster/etcd-cluster-status.ts";
import { podName } from "../../../types/names.ts";
import { BY_CLUSTER_REF } from "../../backup/backup-indexes.ts";
import type { ControllerDependencies } from "../../controller-dependencies.ts";
import { DONE, type StepOutcome } from "./member-steps.ts";
import { findSurvivorBackup } from "../observe/observe-recovery.ts";
import { pendingInPlaceRestore } from "../observe/observe-in-place-restore.ts";
import type { Observed } from "../observe/observe-cluster.ts";
import { recordStandbyUsers } from "../../user/record-from-standby.ts";
import { requestBackup } from "./request-backup.ts";
import { StepError } from "./step-error.ts";

/** A step that begins, rolls back or finishes an in-place restore, or that changes its source. */
export type InPlaceRestoreStep =
  BeginReplacement | UseSurvivorVolume | ForgetSeed | AbandonReplacement | EndReplacement;

const FAILPOINT_BY_STEP = {
  BeginReplacement: "after-begin-replacement",
  UseSurvivorVolume: "after-use-survivor-volume",
  ForgetSeed: "after-forget-seed",
  AbandonReplacement: "after-abandon-replacement",
  EndReplacement: "after-end-replacement",
} as const;

/** Checks whether the step is an `InPlaceRestoreStep`. */
export function isInPlaceRestoreStep(step: Step): step is InPlaceRestoreStep {
  return Object.hasOwn(FAILPOINT_BY_STEP, step.kind);
}

/**
 * Begins, rolls back or finishes an in-place restore, which replaces the data of an existing cluster. Each restore
 * starts a new incarnation of the cluster's data, which `status.life` identifies.
 *
 * Each step is one status write. Its precondition is the resourceVersion that the decision was based on.
 */
export async function executeRestoreInPlace(
  dependencies: ControllerDependencies,
  cluster: EtcdCluster,
  step: InPlaceRestoreStep,
  { observation }: Observed,
): Promise<StepOutcome> {
  if (step.kind === "BeginReplacement") await recordStandbyUsers(dependencies, cluster);
  const promotion = step.kind === "EndReplacement" ? observation.inPlaceRestore?.inProgress?.promotion : undefined;
  if (promotion && observation.members) await backUpPromoted(dependencies, cluster);
  const oldCopyUID = claimAt(observation, promotion?.keptOrdinal)?.uid;
  const status = { ...statusAfter(dependencies, cluster, step), ...(oldCopyUID !== undefined && { oldCopyUID }) };
  await patchStatus(dependencies.client, clusterKind, cluster, status, dependencies.informers.clusters);
  await failpoint(FAILPOINT_BY_STEP[step.kind]);
  return DONE;
}

/** No earlier backup belongs to the cluster that a failover in place has started, so its archive has no base. */
async function backUpPromoted(dependencies: ControllerDependencies, cluster: EtcdCluster): Promise<void> {
  const { schedules, backups } = dependencies.informers;
  const { namespace } = cluster.metadata;
  const last = backups.get(keyText({ namespace, name: cluster.status?.lastBackup?.name ?? "" }));
  for (const backup of failoverBackups(cluster, schedules.byIndex(BY_CLUSTER_REF, keyOf(cluster)), last?.spec.storeRef))
    await requestBackup(dependencies, cluster, backup);
}

function statusAfter(
  dependencies: ControllerDependencies,
  cluster: EtcdCluster,
  step: InPlaceRestoreStep,
): EtcdClusterStatus {
  if (step.kind === "BeginReplacement") return startedStatus(dependencies, cluster, step);
  if (step.kind === "ForgetSeed") {
    const { seed: _seed, ...otherFields } = cluster.status ?? {};
    return otherFields;
  }
  if (step.kind !== "UseSurvivorVolume") return endedStatus(cluster, step.kind);
  const { key, sha256 } = findSurvivorBackup(dependencies, cluster, step.ordinal, true)?.status ?? {};
  const restoring = cluster.status?.restoring;
  if (!restoring || key === undefined || sha256 === undefined)
    throw new StepError("the backup of the survivor's volume is gone");
  return { ...cluster.status, restoring: { ...restoring, key, sha256 } };
}

/**
 * Returns the status that starts a restore. If another restore is unfinished, its data has already replaced the former
 * data, so no rollback target is recorded.
 */
function startedStatus(
  dependencies: ControllerDependencies,
  cluster: EtcdCluster,
  { survivor, volumes, promotion }: BeginReplacement,
): EtcdClusterStatus {
  const source = promotion
    ? sourceFromVolume(cluster, promotion)
    : survivor === undefined
      ? sourceFromRestore(dependencies, cluster)
      : sourceFromSurvivor(dependencies, cluster, survivor);
  const { clusterID, seed: _seed, life, restoring, ...otherFields } = cluster.status ?? {};
  if (!source) throw new StepError("the restore or recovery is no longer requested");
  const rollbackTarget = {
    ...(clusterID !== undefined && { formerClusterID: clusterID }),
    ...(life !== undefined && { formerLife: life }),
  };
  return {
    ...otherFields,
    life: incarnationAfterRestore(cluster.metadata.uid, source.restoreUID),
    restoring: {
      ...source,
      ...(volumes && { volumes }),
      startedAt: timestamp(dependencies.clock.unixMs()),
      ...(!restoring && rollbackTarget),
    },
  };
}

type Source = Omit<NonNullable<EtcdClusterStatus["restoring"]>, "startedAt">;

function sourceFromRestore(dependencies: ControllerDependencies, cluster: EtcdCluster): Source | undefined {
  const restore = pendingInPlaceRestore(dependencies, cluster);
  if (!restore?.status?.snapshot) return undefined;
  const { storeRef, key, sha256 } = restore.status.snapshot;
  return { restoreUID: restore.metadata.uid, storeRef, key, ...(sha256 !== undefined && { sha256 }) };
}

/** Returns the source of a recovery, which is the backup of a member that survived a loss of quorum. */
function sourceFromSurvivor(
  dependencies: ControllerDependencies,
  cluster: EtcdCluster,
  ordinal: number,
): Source | undefined {
  const backup = findSurvivorBackup(dependencies, cluster, ordinal);
  const request = recoveryRequest(cluster);
  const { key, sha256 } = backup?.status ?? {};
  if (!backup || !request || key === undefined || sha256 === undefined) return undefined;
  return { ...request, storeRef: backup.spec.storeRef, key, sha256 };
}

function sourceFromVolume(cluster: EtcdCluster, { ordinal, keptOrdinal, compared }: Promotion): Source | undefined {
  const { name } = cluster.metadata;
  const request = recoveryRequest(cluster);
  const kept = keptOrdinal !== undefined && { keeps: podName(name, keptOrdinal) };
  return request && { ...request, promotes: podName(name, ordinal), compared, ...kept };
}

/**
 * Identifies the current recovery. Its `restoreUID` includes the spec's generation, so that a request that is withdrawn
 * and then repeated does not resume the abandoned incarnation.
 */
function recoveryRequest(cluster: EtcdCluster): Source | undefined {
  const recoveryID = recoveryId(cluster);
  return recoveryID === undefined
    ? undefined
    : { restoreUID: `recovery-${String(cluster.metadata.generation)}`, recoveryID };
}

function endedStatus({ status }: EtcdCluster, kind: "AbandonReplacement" | "EndReplacement"): EtcdClusterStatus {
  const { restoring, life, ...otherFields } = status ?? {};
  if (!restoring) throw new StepError("no in-place restore is in progress");
  if (kind === "EndReplacement") {
    const { oldCopyUID: _replaced, ...remaining } = otherFields;
    return { ...remaining, ...(life !== undefined && { life }) };
  }
  const { formerClusterID, formerLife } = restoring;
  if (formerClusterID === undefined) throw new StepError("there is no previous data to roll back to");
  return { ...otherFields, clusterID: formerClusterID, ...(formerLife !== undefined && { life: formerLife }) };
}
