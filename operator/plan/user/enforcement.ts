import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import { followsPartner } from "../../types/cluster/partner-state.ts";
import { certificateSecretName } from "../../types/names.ts";
import type { UserReason } from "../../types/user/user-reason.ts";

/** Why the members do not hold a cluster's users to their permissions. */
export interface Unenforced {
  readonly reason: Extract<UserReason, "AuthDisabled" | "AuthPending">;
  readonly message: string;
}

/**
 * Describes why a user's credential would give access to every key. Returns undefined if authentication is on, or if
 * the owner has written `auth.enabled: false`.
 */
export function unenforced(cluster: EtcdCluster, isAuthEnabled: boolean | undefined): Unenforced | undefined {
  const { name } = cluster.metadata;
  const desired = cluster.spec.auth?.enabled;
  if (desired === false || isAuthEnabled === true) return undefined;
  if (isAuthEnabled === undefined)
    return { reason: "AuthPending", message: `waiting for EtcdCluster ${name} to report that authentication is on` };
  const cause = `authentication is off in EtcdCluster ${name}, so this user's permissions are not enforced`;
  if (followsPartner(cluster) && desired === true)
    return { reason: "AuthPending", message: `${cause} yet: its primary needs spec.auth.enabled set to true too` };
  if (followsPartner(cluster))
    return {
      reason: "AuthDisabled",
      message: `${cause}: set spec.auth.enabled to true in both sites, or to false to give every user full access`,
    };
  if (desired === true)
    return {
      reason: "AuthPending",
      message: `${cause} yet: that cluster's condition Progressing says what it waits for`,
    };
  const connection = certificateSecretName(name, "Connection");
  return {
    reason: "AuthDisabled",
    message: `${cause}: set spec.auth.enabled there to true, or to false to give every user full access. With true, the Secret ${connection} gives no access unless an EtcdUser has spec.name "client of ${name}", and spec.connectionUser allows its rights`,
  };
}
