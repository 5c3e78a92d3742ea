import type { EtcdUser } from "../../types/etcd-user.ts";

/**
 * Which of several EtcdUsers has the user that all of them name: the one for which it was made, else the oldest. Whoever asks
 * gets the same answer.
 */
export function firstUser(users: readonly EtcdUser[]): EtcdUser | undefined {
  return users.toSorted((a, b) => (rank(a) < rank(b) ? -1 : 1))[0];
}

function rank({ metadata: { creationTimestamp = "", name }, status }: EtcdUser): string {
  return [status?.user === undefined ? 1 : 0, creationTimestamp, name].join(" ");
}
