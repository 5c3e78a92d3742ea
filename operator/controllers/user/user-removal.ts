import { failpoint } from "../../config/failpoint.ts";
import { secretKind } from "../../kube/kinds.ts";
import { clusterKind, userKind } from "../../kube/kvorum-kinds.ts";
import { patchStatus } from "../../kube/patch-status.ts";
import { setFinalizer } from "../../kube/set-finalizer.ts";
import type { WorkResult } from "../../kube/work-queue.ts";
import { ownsAccount, userDeletionStep, type UserDeletionStep } from "../../plan/user/user-deletion.ts";
import { userStatus } from "../../plan/user/user-status.ts";
import { MAX_DELETED_USERS } from "../../types/cluster/etcd-cluster-status.ts";
import { userName } from "../../types/user/user-names.ts";
import type { EtcdUser } from "../../types/user/etcd-user.ts";
import { FINALIZERS } from "../../types/names.ts";
import type { ControllerDependencies } from "../controller-dependencies.ts";
import { isOwnerless } from "../own-object.ts";
import { writeStatus } from "../write-status.ts";
import { changeUser, observeAccount } from "./user-account.ts";
import { findUserCluster } from "./user-observation.ts";

/** The retry interval while the cluster is hibernated or has no quorum. */
const RETRY_MS = 15_000;

/**
 * Reconciles an EtcdUser that is being deleted: deletes its user and role in etcd, then removes the finalizer.
 * Kubernetes garbage-collects the Secret afterwards.
 */
export async function removeUser(
  dependencies: ControllerDependencies,
  user: EtcdUser,
): Promise<WorkResult | undefined> {
  const { client, informers, clock } = dependencies;
  if (!user.metadata.finalizers?.includes(FINALIZERS.user)) return undefined;
  const cluster = findUserCluster(dependencies, user);
  const isKept = await isOrphaning(dependencies, user);
  let isDeleted = false;
  let step: UserDeletionStep = isKept ? { kind: "Release" } : userDeletionStep(user, cluster);
  if (step.kind === "Observe" && cluster) {
    const account = await observeAccount(dependencies, user, cluster);
    step = userDeletionStep(user, cluster, account);
    isDeleted = !("problem" in account) && ownsAccount(user, account);
  }
  if (step.kind === "Change" && cluster) {
    const changed = await changeUser(dependencies, user, cluster, step.changes);
    await failpoint("after-delete-user");
    step = changed.ok ? { kind: "Release" } : { kind: "Wait", message: changed.failure.message };
  }
  if (step.kind === "Wait") {
    const status = userStatus(user, { reason: "Deleting", message: step.message }, clock.unixMs());
    await writeStatus(dependencies, userKind, user, status, informers.users);
    return { requeueAfterMs: RETRY_MS };
  }
  if (isKept || isDeleted) await recordFate(dependencies, user, isKept ? "Kept" : "Deleted");
  await setFinalizer(client, userKind, user, { name: FINALIZERS.user, isDesired: false }, informers.users);
  return undefined;
}

/** Updates `status.deletedUsers` while the finalizer holds. A failover revokes no user without that record. */
async function recordFate(
  dependencies: ControllerDependencies,
  user: EtcdUser,
  fate: "Deleted" | "Kept",
): Promise<void> {
  const { client, informers } = dependencies;
  const cluster = findUserCluster(dependencies, user);
  if (!cluster) return;
  const { deletedUsers: recorded = [], ...status } = cluster.status ?? {};
  const name = userName(user);
  if (recorded.includes(name) === (fate === "Deleted")) return;
  const deletedUsers =
    fate === "Deleted" ? [...recorded, name].slice(-MAX_DELETED_USERS) : recorded.filter((other) => other !== name);
  await patchStatus(client, clusterKind, cluster, { ...status, deletedUsers }, informers.clusters);
}

/**
 * Checks whether the EtcdUser is being deleted with `--cascade=orphan`. Its Secret then stays, so the etcd user has to
 * stay too. Kubernetes may have removed its orphan finalizer already.
 */
async function isOrphaning({ client }: ControllerDependencies, { metadata, spec }: EtcdUser): Promise<boolean> {
  const { name, namespace, finalizers = [] } = metadata;
  if (finalizers.includes(FINALIZERS.orphan)) return true;
  const secret = await client.find(secretKind, { namespace, name });
  return secret !== undefined && isOwnerless(spec.clusterRef.name, secret);
}
