import { EntryType, MessageType } from "../../lib/proto/raft-message.ts";
import type { Entry } from "../../lib/proto/raft-message.ts";
import { payloadSize } from "../../lib/proto/payload-size.ts";
import { send } from "./outbox.ts";
import type { RaftState } from "./raft-state.ts";

/** The entry that a new leader appends to commit the entries of earlier terms (Raft thesis 3.6.2). */
export const emptyEntry: Entry = { type: EntryType.Normal, term: 0, index: 0, data: undefined };

/** Appends entries to the leader's log with its term. Returns false if they would exceed the uncommitted size limit. */
export function appendAsLeader(raft: RaftState, entries: readonly Entry[]): boolean {
  const size = payloadSize(entries);
  // Empty entries are always accepted: a new leader's first entry, and the one that leaves a joint configuration.
  const isOverLimit = raft.uncommittedSize + size > raft.config.maxUncommittedEntriesSize;
  if (raft.uncommittedSize > 0 && size > 0 && isOverLimit) return false;
  raft.uncommittedSize += size;

  const last = raft.log.lastIndex;
  const { term } = raft;
  raft.log.append(entries.map(({ type, data }, i) => ({ type, term, index: last + 1 + i, data })));
  // Like a follower, the leader acknowledges the entries only once they are on its disk.
  send(raft, { type: MessageType.AppResp, to: raft.id, index: last + entries.length });
  return true;
}

/** Subtracts the payload size of applied entries from the uncommitted size. */
export function reduceUncommittedSize(raft: RaftState, size: number): void {
  raft.uncommittedSize = Math.max(0, raft.uncommittedSize - size);
}

/** Commits the entries that a quorum has stored. Returns true if the commit index advanced. */
export function commitByQuorum(raft: RaftState): boolean {
  return raft.log.maybeCommit({ term: raft.term, index: raft.tracker.committedIndex });
}
