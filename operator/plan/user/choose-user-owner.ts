import type { EtcdUser } from "../../types/user/etcd-user.ts";

/**
 * Chooses the owner when several EtcdUsers name the same etcd user. The owner is the EtcdUser for which the etcd user
 * was created, or else the oldest EtcdUser. The choice is deterministic, so the reconciles of all these objects agree.
 */
export function chooseUserOwner(users: readonly EtcdUser[]): EtcdUser | undefined {
  return users.toSorted((a, b) => (sortKey(a) < sortKey(b) ? -1 : 1))[0];
}

function sortKey({ metadata: { creationTimestamp = "", name }, status }: EtcdUser): string {
  return [status?.user === undefined ? 1 : 0, creationTimestamp, name].join(" ");
}
