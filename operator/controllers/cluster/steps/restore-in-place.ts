import { failpoint } from "../../../config/failpoint.ts";
import { clusterKind } from "../../../kube/kvorum-kinds.ts";
import { patchStatus } from "../../../kube/patch-status.ts";
import type {
  AbandonReplacement,
  BeginReplacement,
  EndReplacement,
  Step,
  UseSurvivorVolume,
} from "../../../plan/cluster/step.ts";
import { recoveryId } from "../../../resources/backup/recovery-id.ts";
import { incarnationAfterRestore } from "../../../types/cluster/incarnation.ts";
import { timestamp } from "../../../types/condition.ts";
import type { EtcdCluster } from "../../../types/cluster/etcd-cluster.ts";
import type { EtcdClusterStatus } from "../../../types/cluster/etcd-cluster-status.ts";
import type { ControllerDependencies } from "../../controller-dependencies.ts";
import { DONE, type StepOutcome } from "./member-steps.ts";
import { findSurvivorBackup } from "../observe/observe-recovery.ts";
import { pendingInPlaceRestore } from "../observe/observe-in-place-restore.ts";
import { StepError } from "./step-error.ts";

/** A step that begins, rolls back or finishes an in-place restore, or that changes its source. */
export type InPlaceRestoreStep = BeginReplacement | UseSurvivorVolume | AbandonReplacement | EndReplacement;

const FAILPOINT_BY_STEP = {
  BeginReplacement: "after-begin-replacement",
  UseSurvivorVolume: "after-use-survivor-volume",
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
): Promise<StepOutcome> {
  const status = statusAfter(dependencies, cluster, step);
  await patchStatus(dependencies.client, clusterKind, cluster, status, dependencies.informers.clusters);
  await failpoint(FAILPOINT_BY_STEP[step.kind]);
  return DONE;
}

function statusAfter(
  dependencies: ControllerDependencies,
  cluster: EtcdCluster,
  step: InPlaceRestoreStep,
): EtcdClusterStatus {
  if (step.kind === "BeginReplacement") return startedStatus(dependencies, cluster, step);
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
  { survivor, volumes }: BeginReplacement,
): EtcdClusterStatus {
  const source =
    survivor === undefined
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

/**
 * Returns the source of a recovery, which is the backup of a member that survived a loss of quorum. Its `restoreUID`
 * includes the spec's generation, so that a request that is withdrawn and then repeated does not resume the abandoned
 * incarnation.
 */
function sourceFromSurvivor(
  dependencies: ControllerDependencies,
  cluster: EtcdCluster,
  ordinal: number,
): Source | undefined {
  const backup = findSurvivorBackup(dependencies, cluster, ordinal);
  const recoveryID = recoveryId(cluster);
  const { key, sha256 } = backup?.status ?? {};
  if (!backup || recoveryID === undefined || key === undefined || sha256 === undefined) return undefined;
  const restoreUID = `recovery-${String(cluster.metadata.generation)}`;
  return { restoreUID, recoveryID, storeRef: backup.spec.storeRef, key, sha256 };
}

function endedStatus({ status }: EtcdCluster, kind: "AbandonReplacement" | "EndReplacement"): EtcdClusterStatus {
  const { restoring, life, ...otherFields } = status ?? {};
  if (!restoring) throw new StepError("no in-place restore is in progress");
  if (kind === "EndReplacement") return { ...otherFields, ...(life !== undefined && { life }) };
  const { formerClusterID, formerLife } = restoring;
  if (formerClusterID === undefined) throw new StepError("there is no previous data to roll back to");
  return { ...otherFields, clusterID: formerClusterID, ...(formerLife !== undefined && { life: formerLife }) };
}
