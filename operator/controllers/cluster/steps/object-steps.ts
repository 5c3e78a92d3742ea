import { failpoint } from "../../../config/failpoint.ts";
import { deleteObject } from "../../../kube/delete-object.ts";
import { evictPod } from "../../../kube/evict-pod.ts";
import { claimKind, podKind, statefulSetKind } from "../../../kube/kinds.ts";
import { clusterKind } from "../../../kube/kvorum-kinds.ts";
import { setFinalizer } from "../../../kube/set-finalizer.ts";
import type { DeletePod } from "../../../plan/cluster/step.ts";
import { FINALIZERS, LABELS } from "../../../types/names.ts";
import { FormerObjectError } from "../../foreign-object-error.ts";
import { podFailureReason } from "../../pod-failure-reason.ts";
import { isRefusal } from "../../step-refusal.ts";
import { applySecretOwners, desiredSecretOwners } from "../../tls/secret-owners.ts";
import { orphanedObjects } from "../observe/orphaned-objects.ts";
import { applyOwnedObject } from "../owned-objects.ts";
import { markClaim, patchClaim } from "./patch-claim.ts";
import { scaleStatefulSet } from "./scale-stateful-set.ts";
import type { NotYet, StepContext, StepExecutors } from "./step-executor.ts";

/** The steps that change Kubernetes objects. */
export const OBJECT_STEPS = {
  AddFinalizer: (_, context) => setClusterFinalizer(context, true),
  async ApplyObject(step, { dependencies, cluster, desiredResources }) {
    const desired = desiredResources.find(({ kind, name }) => kind === step.object && name === step.name);
    return desired && deferIfFormerObjectExists(() => applyOwnedObject(dependencies, cluster, desired));
  },
  ScaleStatefulSet: ({ replicas }, { dependencies, cluster, objects }) =>
    deferIfFormerObjectExists(() => scaleStatefulSet(dependencies, cluster, objects, replicas)),
  async DeleteStatefulSet(_, { dependencies: { client }, objects: { statefulSet } }) {
    if (statefulSet) await deleteObject(client, statefulSetKind, statefulSet, "same-object", { propagation: "Orphan" });
  },
  DeletePod: deletePod,
  async TakeObjects(_, { dependencies, cluster }) {
    for (const { reclaim } of orphanedObjects(dependencies, cluster)) await reclaim();
  },
  async TakeClaim({ uid }, context) {
    await patchClaim(context, uid, { labels: { [LABELS.clusterUid]: context.cluster.metadata.uid } });
  },
  MarkClaim: markClaim,
  async DeleteClaim({ uid }, { dependencies: { client }, objects }) {
    const found = objects.claims.find(({ claim }) => claim.metadata.uid === uid);
    if (found) await deleteObject(client, claimKind, found.claim, "same-object");
  },
  async RemoveFinalizer(_, context) {
    await keepSecretsWithClaims(context);
    await failpoint("before-remove-finalizer");
    await setClusterFinalizer(context, false);
  },
} satisfies Partial<StepExecutors>;

/** Runs `action`. Returns NotYet while an object of an earlier cluster of the same name awaits garbage collection. */
async function deferIfFormerObjectExists(action: () => Promise<void>): Promise<NotYet | void> {
  try {
    await action();
  } catch (error) {
    if (error instanceof FormerObjectError) return { cause: error.message };
    throw error;
  }
}

/** Covers a cluster that has been paused since an upgrade. A refusal must not block the deletion. */
async function keepSecretsWithClaims({ dependencies, cluster, objects }: StepContext): Promise<void> {
  try {
    await applySecretOwners(dependencies, cluster, desiredSecretOwners(dependencies, cluster, objects));
  } catch (error) {
    if (!isRefusal(error)) throw error;
  }
}

async function setClusterFinalizer(
  { dependencies: { client, informers }, cluster }: StepContext,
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
 *
 * A restart keeps the volume, so the protection of the last copies applies only while their node may be draining.
 */
async function deletePod(
  { uid }: DeletePod,
  { dependencies: { client }, objects, observation, protectedCopies }: StepContext,
): Promise<NotYet | void> {
  const found = objects.pods.find(({ pod }) => pod.metadata.uid === uid);
  const refusal = found && (await evictPod(client, found.pod));
  if (!found || refusal === undefined) return;
  const { cluster, replacement, recorded } = observation;
  const isStopped = cluster.deletion !== undefined || (replacement !== undefined && recorded.clusterId === undefined);
  const node = protectedCopies?.pods.find((pod) => pod.uid === uid)?.node;
  if (!isStopped && node?.isCordoned)
    return { cause: `the data may be lost with the cordoned node ${node.name}: run "kubectl uncordon ${node.name}"` };
  const isReady = observation.pods.some((pod) => pod.uid === uid && pod.ready);
  const isOnlyForCopies = protectedCopies && (!isReady || (recorded.voters ?? 0) <= 2);
  if (podFailureReason(found.pod) === undefined && !isStopped && !isOnlyForCopies)
    return { cause: `the PodDisruptionBudget does not allow the eviction yet (${refusal})` };
  await deleteObject(client, podKind, found.pod, "same-object");
}
