import { NO_NODE, type NodeId } from "../../../lib/base/ids.ts";

/** One member's hash of a range of revisions. The hashes that are compared all cover the same range. */
export interface MemberHash {
  readonly id: NodeId;
  readonly hash: number;
}

/**
 * Finds the corrupt members by comparing hashes: those whose hash differs from that of a majority of the cluster.
 * Returns an empty list if all agree. Without a majority the culprit is unknown, and the result is `NO_NODE`, which
 * stands for the whole cluster (etcd's checkPeerHashes).
 */
export function corruptMembers(hashes: readonly MemberHash[], memberCount: number): readonly NodeId[] {
  const groups = Map.groupBy(hashes, ({ hash }) => hash);
  if (groups.size <= 1) return [];
  const quorum = Math.floor(memberCount / 2) + 1;
  const majority = [...groups.values()].find((group) => group.length >= quorum);
  return majority ? hashes.filter(({ hash }) => hash !== majority[0]?.hash).map(({ id }) => id) : [NO_NODE];
}
