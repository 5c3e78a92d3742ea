import type { EtcdCluster } from "../cluster/etcd-cluster.ts";
import { FINALIZERS } from "../names.ts";
import type { EtcdUser } from "./etcd-user.ts";
import { userName } from "./user-names.ts";

/**
 * Returns the names of the users that a cluster has deleted, or is about to. Some may exist again. The deletion of a
 * namespace takes the EtcdUsers with it, and revokes nothing.
 */
export function deletedUsers({ metadata, status }: EtcdCluster, users: readonly EtcdUser[]): ReadonlySet<string> {
  const leaving = metadata.deletionTimestamp === undefined ? users.filter(isLeaving) : [];
  return new Set([...(status?.deletedUsers ?? []), ...leaving.map(userName)]);
}

function isLeaving({ metadata: { deletionTimestamp, finalizers = [] } }: EtcdUser): boolean {
  return deletionTimestamp !== undefined && !finalizers.includes(FINALIZERS.orphan);
}
