import type { RangeRequest } from "./gen/rpc_pb.js";

/** The revision filters of a range request. Bounds are inclusive, and zero means no bound. */
export type RevisionBounds = Pick<
  RangeRequest,
  "minModRevision" | "maxModRevision" | "minCreateRevision" | "maxCreateRevision"
>;

/** The revisions of a key. They are numbers in the store and bigints in messages. */
interface KeyRevisions {
  readonly modRevision: number | bigint;
  readonly createRevision: number | bigint;
}

/** Checks whether any bound is set. If none is, the caller can skip filtering. */
export function hasRevisionBounds(bounds: RevisionBounds): boolean {
  const { minModRevision, maxModRevision, minCreateRevision, maxCreateRevision } = bounds;
  return minModRevision !== 0n || maxModRevision !== 0n || minCreateRevision !== 0n || maxCreateRevision !== 0n;
}

/**
 * Checks whether a key passes the filters. A key that is filtered out is still included in the response's `count` (etcd
 * txn/range.go).
 */
export function isWithinRevisionBounds(bounds: RevisionBounds, { modRevision, createRevision }: KeyRevisions): boolean {
  return (
    isBetween(modRevision, bounds.minModRevision, bounds.maxModRevision) &&
    isBetween(createRevision, bounds.minCreateRevision, bounds.maxCreateRevision)
  );
}

function isBetween(revision: number | bigint, min: bigint, max: bigint): boolean {
  return (min === 0n || revision >= min) && (max === 0n || revision <= max);
}
