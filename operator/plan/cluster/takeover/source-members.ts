import type { Member, Observation } from "../observation.ts";

/** A member of the source that is only restarting should not be removed: some images then join again as a new voter. */
export const UNRESPONSIVE_LIMIT_MS = 15_000;

/** The members that are not pods of this cluster. */
export function sourceMembers({ members = [] }: Observation): readonly Member[] {
  return members.filter(({ ordinal }) => ordinal === undefined);
}

/** What is wrong with a member of the source. Undefined if nothing is. */
export function sourceMemberProblem({ id, name, source }: Member): string | undefined {
  const label = name === "" ? `member ${id}` : name;
  if (!source) return `member ${id} is not a pod of this cluster`;
  if (source.kind !== "Running") return `${label} ${source.message}`;
  return source.healthy && source.errors.length === 0
    ? undefined
    : `${label} is unhealthy (${source.errors.join(", ") || "no leader"})`;
}
