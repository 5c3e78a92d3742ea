import { failpoint } from "../../../config/failpoint.ts";
import { deleteObject } from "../../../kube/delete-object.ts";
import { evictPod } from "../../../kube/evict-pod.ts";
import { claimKind, podKind, statefulSetKind } from "../../../kube/kinds.ts";
import { clusterKind, backupKind } from "../../../kube/kvorum-kinds.ts";
import { keyText } from "../../../kube/object-key.ts";
import { setFinalizer } from "../../../kube/set-finalizer.ts";
import type {
  AddFinalizer,
  ApplyObject,
  DeleteClaim,
  DeletePod,
  DeleteStatefulSet,
  MarkClaim,
  RemoveFinalizer,
  ScaleStatefulSet,
  TakeClaim,
  DeleteBackup,
  TakeObjects,
} from "../../../plan/cluster/step.ts";
import type { EtcdCluster } from "../../../types/cluster/etcd-cluster.ts";
import { FINALIZERS, LABELS } from "../../../types/names.ts";
import { applyOwnedObject } from "../owned-objects.ts";
import type { ControllerDependencies } from "../../controller-dependencies.ts";
import { FormerObjectError } from "../../foreign-object-error.ts";
import { podFailureReason } from "../../pod-failure-reason.ts";
import { orphanedObjects } from "../observe/orphaned-objects.ts";
import { DONE, type StepOutcome } from "./member-steps.ts";
import type { Observed } from "../observe/observe-cluster.ts";
import { markClaim, patchClaim } from "./patch-claim.ts";
import { scaleStatefulSet } from "./scale-stateful-set.ts";
import type { EtcdBackup } from "../../../types/backup/etcd-backup.ts";

/** A step that changes Kubernetes objects. */
export type ObjectStep =
  | AddFinalizer
  | ApplyObject
  | ScaleStatefulSet
  | DeleteStatefulSet
  | DeletePod
  | TakeObjects
  | TakeClaim
  | MarkClaim
  | DeleteBackup
  | DeleteClaim
  | RemoveFinalizer;

/** Executes a step through the Kubernetes API. Every step is safe to repeat. Throws if the API server refuses it. */
export async function changeObjects(
  dependencies: ControllerDependencies,
  cluster: EtcdCluster,
  step: ObjectStep,
  observed: Observed,
): Promise<StepOutcome> {
  switch (step.kind) {
    case "AddFinalizer":
      await setClusterFinalizer(dependencies, cluster, true);
      await failpoint("after-add-finalizer");
      return DONE;
    case "ApplyObject": {
      const desiredObject = observed.desiredResources.find(
        ({ kind, name }) => kind === step.object && name === step.name,
      );
      const outcome = desiredObject
        ? await deferIfFormerObjectExists(() => applyOwnedObject(dependencies, cluster, desiredObject))
        : DONE;
      await failpoint("after-apply-object");
      return outcome;
    }
    case "ScaleStatefulSet": {
      const outcome = await deferIfFormerObjectExists(() =>
        scaleStatefulSet(dependencies, cluster, observed.objects, step.replicas),
      );
      await failpoint("after-scale-stateful-set");
      return outcome;
    }
    case "DeleteStatefulSet": {
      const { statefulSet } = observed.objects;
      if (statefulSet)
        await deleteObject(dependencies.client, statefulSetKind, statefulSet, "same-object", { propagation: "Orphan" });
      await failpoint("after-delete-stateful-set");
      return DONE;
    }
    case "DeletePod": {
      const outcome = await deletePod(dependencies, step, observed);
      await failpoint("after-delete-pod");
      return outcome;
    }
    case "TakeObjects":
      for (const { reclaim } of orphanedObjects(dependencies, cluster)) await reclaim();
      return DONE;
    case "DeleteBackup": {
      const backup = dependencies.informers.backups.get(
        keyText({ namespace: cluster.metadata.namespace, name: step.name }),
      );
      if (backup) await deleteWithSnapshot(dependencies, backup);
      return DONE;
    }
    case "TakeClaim":
      await patchClaim(dependencies, cluster, observed, step.uid, {
        labels: { [LABELS.clusterUid]: cluster.metadata.uid },
      });
      await failpoint("after-take-claim");
      return DONE;
    case "MarkClaim":
      await markClaim(dependencies, observed, step);
      await failpoint("after-mark-claim");
      return DONE;
    case "DeleteClaim":
      await deleteClaim(dependencies, step, observed);
      await failpoint("after-delete-claim");
      return DONE;
    case "RemoveFinalizer":
      await failpoint("before-remove-finalizer");
      await setClusterFinalizer(dependencies, cluster, false);
      return DONE;
  }
}

/** Runs `action`. Returns NotYet while an object of an earlier cluster of the same name awaits garbage collection. */
async function deferIfFormerObjectExists(action: () => Promise<void>): Promise<StepOutcome> {
  try {
    await action();
    return DONE;
  } catch (error) {
    if (error instanceof FormerObjectError) return { kind: "NotYet", cause: error.message };
    throw error;
  }
}

async function setClusterFinalizer(
  { client, informers }: ControllerDependencies,
  cluster: EtcdCluster,
  isDesired: boolean,
): Promise<void> {
  await setFinalizer(client, clusterKind, cluster, { name: FINALIZERS.cluster, isDesired }, informers.clusters);
}

/**
 * Evicts the pod with this UID, never its replacement. An eviction respects the disruption budget, so the step waits if
 * a drain has already evicted another pod.
 *
 * If the eviction is refused, a pod whose container is not running is deleted anyway. The budget protects nothing in
 * that case, and without a quorum it would forbid the restart that may fix the cluster. A pod is also deleted anyway if
 * its cluster is being deleted, or has stopped for a replacement of its data.
 */
async function deletePod(
  { client }: ControllerDependencies,
  { uid }: DeletePod,
  { objects, observation }: Observed,
): Promise<StepOutcome> {
  const found = objects.pods.find(({ pod }) => pod.metadata.uid === uid);
  const refusal = found && (await evictPod(client, found.pod));
  const { cluster, replacement, recorded } = observation;
  const isStopped = cluster.deletion !== undefined || (replacement !== undefined && recorded.clusterId === undefined);
  if (found && refusal !== undefined && (podFailureReason(found.pod) !== undefined || isStopped)) {
    await deleteObject(client, podKind, found.pod, "same-object");
    return DONE;
  }
  return refusal === undefined
    ? DONE
    : { kind: "NotYet", cause: `the PodDisruptionBudget does not allow the eviction yet (${refusal})` };
}

async function deleteWithSnapshot({ client }: ControllerDependencies, backup: EtcdBackup): Promise<void> {
  const { namespace, name, resourceVersion } = backup.metadata;
  if (backup.spec.deletionPolicy !== "Delete")
    await client.mergePatch(
      backupKind,
      { namespace, name },
      { metadata: { resourceVersion }, spec: { deletionPolicy: "Delete" } },
    );
  await deleteObject(client, backupKind, backup, "same-object");
}

async function deleteClaim(
  { client }: ControllerDependencies,
  { uid }: DeleteClaim,
  { objects }: Observed,
): Promise<void> {
  const found = objects.claims.find(({ claim }) => claim.metadata.uid === uid);
  if (found) await deleteObject(client, claimKind, found.claim, "same-object");
}
