import { failpoint } from "../../../config/failpoint.ts";
import { clusterKind } from "../../../kube/kvorum-kinds.ts";
import { patchStatus } from "../../../kube/patch-status.ts";
import type { AbandonReplacement, BeginReplacement, EndReplacement, Step } from "../../../plan/cluster/step.ts";
import { recoveryId } from "../../../resources/recovery-id.ts";
import { lifeAfter } from "../../../types/cluster-life.ts";
import { timestamp } from "../../../types/condition.ts";
import type { EtcdCluster } from "../../../types/etcd-cluster.ts";
import type { EtcdClusterStatus } from "../../../types/etcd-cluster-status.ts";
import type { ControllerWorld } from "../../controller-world.ts";
import { DONE, type StepOutcome } from "./member-steps.ts";
import { backupOfSurvivor } from "../observe/observe-recovery.ts";
import { askingRestore } from "../observe/observe-replacement.ts";
import { StepError } from "./step-error.ts";

/** A step that begins, rolls back or finishes a restore in place. */
export type ReplacingStep = BeginReplacement | AbandonReplacement | EndReplacement;

const AFTER = {
  BeginReplacement: "after-begin-replacement",
  AbandonReplacement: "after-abandon-replacement",
  EndReplacement: "after-end-replacement",
} as const;

/** Whether the step is a `ReplacingStep`. */
export function isReplacingStep(step: Step): step is ReplacingStep {
  return Object.hasOwn(AFTER, step.kind);
}

/**
 * Begins, rolls back or finishes a restore in place. Each step is one status write, with the resourceVersion that the
 * decision was based on as a precondition.
 */
export async function executeRestoreInPlace(
  world: ControllerWorld,
  cluster: EtcdCluster,
  step: ReplacingStep,
): Promise<StepOutcome> {
  const status = step.kind === "BeginReplacement" ? begun(world, cluster, step) : ended(cluster, step.kind);
  await patchStatus(world.client, clusterKind, cluster, status, world.informers.clusters);
  await failpoint(AFTER[step.kind]);
  return DONE;
}

/** Where another restore has not come to its end, its data are in the place of the former ones: there is no way back. */
function begun(
  world: ControllerWorld,
  cluster: EtcdCluster,
  { survivor, volumes }: BeginReplacement,
): EtcdClusterStatus {
  const source = survivor === undefined ? ofRestore(world, cluster) : ofSurvivor(world, cluster, survivor);
  const { clusterID, seed: _seed, life, restoring, ...kept } = cluster.status ?? {};
  if (!source) throw new StepError("the restore or recovery is no longer requested");
  const former = {
    ...(clusterID !== undefined && { formerClusterID: clusterID }),
    ...(life !== undefined && { formerLife: life }),
  };
  return {
    ...kept,
    life: lifeAfter(cluster.metadata.uid, source.restoreUID),
    restoring: {
      ...source,
      ...(volumes && { volumes }),
      startedAt: timestamp(world.clock.unixMs()),
      ...(!restoring && former),
    },
  };
}

type Source = Omit<NonNullable<EtcdClusterStatus["restoring"]>, "startedAt">;

function ofRestore(world: ControllerWorld, cluster: EtcdCluster): Source | undefined {
  const restore = askingRestore(world, cluster);
  if (!restore?.status?.snapshot) return undefined;
  const { storeRef, key, sha256 } = restore.status.snapshot;
  return { restoreUID: restore.metadata.uid, storeRef, key, ...(sha256 !== undefined && { sha256 }) };
}

/** Named after the generation: a request that is withdrawn and written again must not take up the life that was given up. */
function ofSurvivor(world: ControllerWorld, cluster: EtcdCluster, ordinal: number): Source | undefined {
  const backup = backupOfSurvivor(world, cluster, ordinal);
  const recoveryID = recoveryId(cluster);
  const { key, sha256 } = backup?.status ?? {};
  if (!backup || recoveryID === undefined || key === undefined || sha256 === undefined) return undefined;
  const restoreUID = `recovery-${String(cluster.metadata.generation)}`;
  return { restoreUID, recoveryID, storeRef: backup.spec.storeRef, key, sha256 };
}

function ended({ status }: EtcdCluster, kind: "AbandonReplacement" | "EndReplacement"): EtcdClusterStatus {
  const { restoring, life, ...kept } = status ?? {};
  if (!restoring) throw new StepError("no in-place restore is in progress");
  if (kind === "EndReplacement") return { ...kept, ...(life !== undefined && { life }) };
  const { formerClusterID, formerLife } = restoring;
  if (formerClusterID === undefined) throw new StepError("there is no previous data to roll back to");
  return { ...kept, clusterID: formerClusterID, ...(formerLife !== undefined && { life: formerLife }) };
}
