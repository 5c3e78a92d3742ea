import type { EtcdUser } from "../../types/user/etcd-user.ts";

/**
 * Chooses the owner when several EtcdUsers name the same etcd user: the one that the user was created for, or else the
 * oldest. The choice is deterministic, so all their reconciles agree.
 */
export function chooseUserOwner(users: readonly EtcdUser[]): EtcdUser | undefined {
  return users.toSorted((a, b) => (sortKey(a) < sortKey(b) ? -1 : 1))[0];
}

function sortKey({ metadata: { creationTimestamp = "", name }, status }: EtcdUser): string {
  return [status?.user === undefined ? 1 : 0, creationTimestamp, name].join(" ");
}
