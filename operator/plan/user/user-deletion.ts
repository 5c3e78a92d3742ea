import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import type { EtcdUser } from "../../types/user/etcd-user.ts";
import type { AccountChange, UserAccount } from "../../types/user/user-account.ts";
import { userRole } from "../../types/user/user-names.ts";
import { isUserRecorded } from "./user-step.ts";
import { followsPartner } from "../../types/cluster/partner-state.ts";

/** The next action for an EtcdUser that is being deleted. */
export type UserDeletionStep =
  | { readonly kind: "Wait"; readonly message: string }
  /** Read the user and its role from etcd. */
  | { readonly kind: "Observe" }
  | { readonly kind: "Change"; readonly changes: readonly AccountChange[] }
  /** Remove the finalizer. */
  | { readonly kind: "Release" };

/**
 * Chooses the next step for an EtcdUser that is being deleted. The etcd user and role are deleted before the finalizer
 * is removed, because the user's certificate stays valid for months. The finalizer is removed at once if the user was
 * never created, or if the cluster is gone, is being deleted or was re-created.
 */
export function userDeletionStep(
  user: EtcdUser,
  cluster: EtcdCluster | undefined,
  account?: UserAccount | { readonly problem: string },
): UserDeletionStep {
  if (!cluster || cluster.metadata.deletionTimestamp !== undefined || !isUserRecorded(user, cluster))
    return { kind: "Release" };
  // The user belongs to the primary.
  if (followsPartner(cluster)) return { kind: "Release" };
  const { name } = cluster.metadata;
  if (cluster.spec.paused)
    return { kind: "Wait", message: `cannot delete the user while EtcdCluster ${name} is paused` };
  if (!account) return { kind: "Observe" };
  if ("problem" in account)
    return { kind: "Wait", message: `cannot delete the user from EtcdCluster ${name}: ${account.problem}` };
  const changes: readonly AccountChange[] = [
    ...(account.roles && ownsAccount(user, account) ? [{ kind: "DeleteUser" } as const] : []),
    ...(account.permissions ? [{ kind: "DeleteRole" } as const] : []),
  ];
  return changes.length > 0 ? { kind: "Change", changes } : { kind: "Release" };
}

/** Checks whether the user of this name is the EtcdUser's own. A former primary may have given the name to another one. */
export function ownsAccount({ metadata, status }: EtcdUser, { roles }: UserAccount): boolean {
  return status?.fromStandby?.generation === undefined || roles?.includes(userRole(metadata.name)) === true;
}
