import { MAX_REPLICAS } from "./etcd-cluster-spec.ts";

/** The ordinals whose volumes hold earlier data, so that no member can run there. */
export interface CopyOrdinals {
  /** The copies that stay until a person releases them. */
  readonly kept: readonly number[];
  /** The copy that stays until a second member has the data. */
  readonly old: number | undefined;
}

/** Returns the first ordinal that is not among these. */
export function firstOrdinalWithout(ordinals: readonly number[]): number {
  let ordinal = 0;
  while (ordinals.includes(ordinal)) ordinal++;
  return ordinal;
}

/**
 * Returns the number of ordinals that a cluster needs for its members. A StatefulSet cannot give a pod another volume, so
 * each kept copy moves one member to a higher ordinal. The old copy does that only to make room for a second member.
 */
export function ordinalsForMembers(replicas: number, { kept, old }: CopyOrdinals): number {
  let [limit, usable, free] = [0, 0, 0];
  for (; limit < MAX_REPLICAS && (usable < replicas || free < Math.min(replicas, 2)); limit++) {
    if (kept.includes(limit)) continue;
    // An old copy beyond the members' ordinals is deleted.
    if (limit !== old || usable >= replicas) free++;
    usable++;
  }
  return Math.max(limit, replicas);
}
