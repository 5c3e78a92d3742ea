import type { NodeId } from "../../lib/base/ids.ts";

/** Returns the IDs in ascending order. Raft sends messages to members in this order, so that runs are reproducible. */
export function sortedIds(ids: Iterable<NodeId>): NodeId[] {
  return [...ids].toSorted((a, b) => (a < b ? -1 : a > b ? 1 : 0));
}
