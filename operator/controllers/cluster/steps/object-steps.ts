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
  RemoveFinalizer,
  ScaleStatefulSet,
  TakeClaim,
  DeleteBackup,
  TakeObjects,
} from "../../../plan/cluster/step.ts";
import type { EtcdCluster } from "../../../types/etcd-cluster.ts";
import { FINALIZERS, LABELS } from "../../../types/names.ts";
import { applyOwnedObject } from "../owned-objects.ts";
import type { ControllerWorld } from "../../controller-world.ts";
import { FormerObjectError } from "../../foreign-object-error.ts";
import { kubeletTrouble } from "../../kubelet-trouble.ts";
import { orphanedObjects } from "../observe/orphaned-objects.ts";
import { DONE, type StepOutcome } from "./member-steps.ts";
import type { Observed } from "../observe/observe-cluster.ts";
import { patchClaim } from "./patch-claim.ts";
import { scaleStatefulSet } from "./scale-stateful-set.ts";

/** A step that changes Kubernetes objects. */
export type ObjectStep =
  | AddFinalizer
  | ApplyObject
  | ScaleStatefulSet
  | DeleteStatefulSet
  | DeletePod
  | TakeObjects
  | TakeClaim
  | DeleteBackup
  | DeleteClaim
  | RemoveFinalizer;

/** Executes a step through the Kubernetes API. Every step is safe to repeat. Throws if the API server refuses it. */
export async function changeObjects(
  world: ControllerWorld,
  cluster: EtcdCluster,
  step: ObjectStep,
  observed: Observed,
): Promise<StepOutcome> {
  switch (step.kind) {
    case "AddFinalizer":
      await holdCluster(world, cluster, true);
      await failpoint("after-add-finalizer");
      return DONE;
    case "ApplyObject": {
      const part = observed.parts.find(({ kind, name }) => kind === step.object && name === step.name);
      const outcome = part ? await afterFormer(() => applyOwnedObject(world, cluster, part)) : DONE;
      await failpoint("after-apply-object");
      return outcome;
    }
    case "ScaleStatefulSet": {
      const outcome = await afterFormer(() => scaleStatefulSet(world, cluster, observed.objects, step.replicas));
      await failpoint("after-scale-stateful-set");
      return outcome;
    }
    case "DeleteStatefulSet": {
      const { statefulSet } = observed.objects;
      if (statefulSet)
        await deleteObject(world.client, statefulSetKind, statefulSet, "same-object", { propagation: "Orphan" });
      await failpoint("after-delete-stateful-set");
      return DONE;
    }
    case "DeletePod": {
      const outcome = await deletePod(world, step, observed);
      await failpoint("after-delete-pod");
      return outcome;
    }
    case "TakeObjects":
      for (const { take } of orphanedObjects(world, cluster)) await take();
      return DONE;
    case "DeleteBackup": {
      const backup = world.informers.backups.get(keyText({ namespace: cluster.metadata.namespace, name: step.name }));
      if (backup) await deleteObject(world.client, backupKind, backup, "same-object");
      return DONE;
    }
    case "TakeClaim":
      await patchClaim(world, observed, step.uid, { labels: { [LABELS.clusterUid]: cluster.metadata.uid } });
      await failpoint("after-take-claim");
      return DONE;
    case "DeleteClaim":
      await deleteClaim(world, step, observed);
      await failpoint("after-delete-claim");
      return DONE;
    case "RemoveFinalizer":
      await failpoint("before-remove-finalizer");
      await holdCluster(world, cluster, false);
      return DONE;
  }
}

/** Runs `act`. Returns NotYet while an object of an earlier cluster of the same name awaits garbage collection. */
async function afterFormer(act: () => Promise<void>): Promise<StepOutcome> {
  try {
    await act();
    return DONE;
  } catch (error) {
    if (error instanceof FormerObjectError) return { kind: "NotYet", why: error.message };
    throw error;
  }
}

async function holdCluster(
  { client, informers }: ControllerWorld,
  cluster: EtcdCluster,
  isWanted: boolean,
): Promise<void> {
  await setFinalizer(client, clusterKind, cluster, { name: FINALIZERS.cluster, isWanted }, informers.clusters);
}

/**
 * Evicts the pod with this UID, never its replacement. An eviction respects the disruption budget, so it waits if a
 * drain has already taken another pod. A pod whose container is not running is deleted regardless: the budget protects
 * nothing there, and without a quorum it would forbid the restart that may fix the cluster. So is a pod of a cluster
 * that is being deleted.
 */
async function deletePod(
  { client }: ControllerWorld,
  { uid }: DeletePod,
  { objects, observation }: Observed,
): Promise<StepOutcome> {
  const found = objects.pods.find(({ pod }) => pod.metadata.uid === uid);
  const why = found && (await evictPod(client, found.pod));
  if (found && why !== undefined && (kubeletTrouble(found.pod) !== undefined || observation.cluster.deletion)) {
    await deleteObject(client, podKind, found.pod, "same-object");
    return DONE;
  }
  return why === undefined
    ? DONE
    : { kind: "NotYet", why: `the PodDisruptionBudget does not allow the eviction yet (${why})` };
}

async function deleteClaim({ client }: ControllerWorld, { uid }: DeleteClaim, { objects }: Observed): Promise<void> {
  const found = objects.claims.find(({ claim }) => claim.metadata.uid === uid);
  if (found) await deleteObject(client, claimKind, found.claim, "same-object");
}
