/** The term and the index of a log's last entry. */
export interface LogEnd {
  readonly raftTerm: number;
  readonly raftIndex: number;
}

/** How far a snapshot's data reaches. */
export interface SnapshotPosition extends LogEnd {
  readonly clusterId?: string | undefined;
  readonly revision: number;
}

/**
 * The one order of members, their volumes and their snapshots, as in an election (Raft thesis 3.6.1). A revision plays no
 * part, because it only says how much of its log a member has applied.
 */
export function compareLogs(a: LogEnd, b: LogEnd): number {
  return a.raftTerm - b.raftTerm || a.raftIndex - b.raftIndex;
}

/** Orders snapshots that may be of several clusters. A later cluster has other terms, and higher revisions. */
export function compareSnapshots(a: SnapshotPosition, b: SnapshotPosition): number {
  return a.clusterId === b.clusterId ? compareLogs(a, b) : a.revision - b.revision;
}

/** Two logs that end in the same term are prefixes of that leader's log (Raft thesis 3.5). */
export function containsLog(outer: SnapshotPosition, inner: SnapshotPosition): boolean {
  return outer.clusterId === inner.clusterId && outer.raftTerm === inner.raftTerm && outer.raftIndex >= inner.raftIndex;
}
