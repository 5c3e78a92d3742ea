import type { Member, Observation } from "../observation.ts";

/**
 * How long a member of the source must be unresponsive to count as stopped. The source is the running etcd that this
 * cluster is taking over. A member that is only restarting should not be removed, because some etcd images then rejoin
 * as a new voter.
 */
export const UNRESPONSIVE_LIMIT_MS = 15_000;

/** Returns the source's members, which are those that are not pods of this cluster. */
export function sourceMembers({ members = [] }: Observation): readonly Member[] {
  return members.filter(({ ordinal }) => ordinal === undefined);
}

/** Describes what is wrong with a member of the source, or returns undefined if it is healthy. */
export function sourceMemberProblem({ id, name, source }: Member): string | undefined {
  const label = name === "" ? `member ${id}` : name;
  if (!source) return `member ${id} is not a pod of this cluster`;
  if (source.kind !== "Running") return `${label} ${source.message}`;
  return source.healthy && source.errors.length === 0
    ? undefined
    : `${label} is unhealthy (${source.errors.join(", ") || "no leader"})`;
}
