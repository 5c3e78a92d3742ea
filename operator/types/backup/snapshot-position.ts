/** How far a snapshot's data reaches: its revision, and the term and index of its last log entry. */
export interface SnapshotPosition {
  readonly clusterId?: string | undefined;
  readonly revision: number;
  readonly raftTerm: number;
  readonly raftIndex: number;
}

/** Compares two logs as an election does (Raft thesis 3.6.1). A later cluster has other terms, and higher revisions. */
export function compareSnapshots(a: SnapshotPosition, b: SnapshotPosition): number {
  return a.clusterId === b.clusterId ? a.raftTerm - b.raftTerm || a.raftIndex - b.raftIndex : a.revision - b.revision;
}

/** Two logs that end in the same term are prefixes of that leader's log (Raft thesis 3.5). */
export function containsLog(outer: SnapshotPosition, inner: SnapshotPosition): boolean {
  return outer.clusterId === inner.clusterId && outer.raftTerm === inner.raftTerm && outer.raftIndex >= inner.raftIndex;
}
