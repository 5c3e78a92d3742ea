import { keyOf } from "../../kube/object-key.ts";
import { userKind } from "../../kube/kvorum-kinds.ts";
import { fromStandby, NO_PASSWORD } from "../../plan/user/from-standby.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import { followsPartner } from "../../types/cluster/partner-state.ts";
import type { EtcdUser, FromStandby } from "../../types/user/etcd-user.ts";
import type { ControllerDependencies } from "../controller-dependencies.ts";
import { writeStatus } from "../write-status.ts";
import { BY_CLUSTER_OF_USER } from "./user-indexes.ts";
import { removeUser } from "./user-removal.ts";
import { passwordDigest } from "./user-secret.ts";

/** Brings `status.fromStandby` up to date, and returns the written EtcdUser. */
export function recordFromStandby(
  dependencies: ControllerDependencies,
  user: EtcdUser,
  cluster: EtcdCluster | undefined,
): Promise<EtcdUser> {
  const password = passwordDigest(dependencies, user) ?? NO_PASSWORD;
  return writeFromStandby(dependencies, user, fromStandby(user, cluster, password));
}

/** Replaces `status.fromStandby`, and returns the written EtcdUser. */
export async function writeFromStandby(
  dependencies: ControllerDependencies,
  user: EtcdUser,
  record: FromStandby | undefined,
): Promise<EtcdUser> {
  const { fromStandby: previous, ...others } = user.status ?? {};
  if (!previous && !record) return user;
  const status = { ...others, ...(record && { fromStandby: record }) };
  return writeStatus(dependencies, userKind, user, status, dependencies.informers.users);
}

/**
 * Records all EtcdUsers of a standby, and ends their deletions, before it becomes the primary. Their own reconciles may
 * come too late, and would then take an earlier change for a request to the new primary.
 */
export async function recordStandbyUsers(dependencies: ControllerDependencies, cluster: EtcdCluster): Promise<void> {
  if (!followsPartner(cluster)) return;
  for (const user of dependencies.informers.users.byIndex(BY_CLUSTER_OF_USER, keyOf(cluster))) {
    if (user.metadata.deletionTimestamp === undefined) await recordFromStandby(dependencies, user, cluster);
    else await removeUser(dependencies, user);
  }
}
