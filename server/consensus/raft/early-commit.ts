import { must } from "../../lib/base/assert.ts";
import type { Index, NodeId } from "../../lib/base/ids.ts";
import { MessageType } from "../../lib/proto/raft-message.ts";
import type { Entry, Message } from "../../lib/proto/raft-message.ts";
import { isJoint } from "./configuration.ts";
import { send } from "./outbox.ts";
import type { RaftState } from "./raft-state.ts";

/**
 * Early commit saves a follower one round trip. With two or three voters, the leader and one follower are a quorum. The
 * leader announces the index that it has synced, and a follower commits the entries that both have synced.
 *
 * A follower's commit index can thus be ahead of the leader's, up to the leader's `Log.possibleCommit`.
 */

/** The largest number of voters of which any two are a majority. */
const MAX_VOTERS = 3;

/**
 * Sends the announcements that are due. It runs once per Ready, so that a follower gets at most one, after its appends.
 *
 * An announcement also carries the commit index. A follower needs it unless it has acknowledged the committed entries,
 * because its own disk may be slow.
 */
export function sendAnnouncements(raft: RaftState): void {
  raft.isAnnouncementDue = false;
  if (raft.role !== "leader" || !isAnyPairQuorum(raft)) return;
  const index = announceableIndex(raft);
  const commit = raft.log.committed;
  for (const to of raft.tracker.voters) {
    if (to === raft.id) continue;
    const progress = must(raft.tracker.get(to), "a voter has a progress record");
    const lacksIndex = index > Math.max(commit, progress.announced);
    const lacksCommit = progress.announced >= commit && progress.match < commit && progress.canBumpCommit(commit);
    if (!(lacksIndex || lacksCommit) || !acceptsAnnouncements(raft, to)) continue;
    send(raft, { type: MessageType.Announce, to, index, commit });
    raft.log.announced = index;
    progress.announced = index;
    progress.sentCommit(commit);
  }
}

/** Checks whether a peer takes part in early commits. */
export function acceptsAnnouncements(raft: RaftState, id: NodeId): boolean {
  return raft.config.earlyCommit?.isAcceptedBy(id) === true;
}

/** Suspends announcements until the entries that the leader has just appended are committed, if one of them needs it. */
export function checkProposedEntries(raft: RaftState, entries: readonly Entry[]): void {
  const { earlyCommit } = raft.config;
  if (earlyCommit === undefined) return;
  const isAllowed = isAnyPairQuorum(raft) && entries.every(({ data }) => !data || earlyCommit.isAllowedFor(data));
  if (!isAllowed) raft.leaderFirstIndex = raft.log.lastIndex;
}

/** Handles an announcement on a follower. It may arrive before its entries, and gets no response. */
export function handleAnnouncement(raft: RaftState, { index, commit }: Message): void {
  raft.log.announced = Math.max(raft.log.announced, index);
  raft.leaderCommit = Math.max(raft.leaderCommit, commit);
  commitAnnounced(raft);
}

/** Records a completed write that began in the current term. */
export function recordSync(raft: RaftState, { index, logTerm }: Message): void {
  if (raft.config.earlyCommit === undefined || logTerm !== raft.term) return;
  raft.syncedInTerm = Math.max(raft.syncedInTerm, index);
  if (raft.role === "leader") raft.isAnnouncementDue = raft.syncedInTerm > raft.log.committed && isAnyPairQuorum(raft);
  else commitAnnounced(raft);
}

/**
 * Commits the entries that both this follower and the leader have synced, or that the leader has committed. The last of
 * them must have the current term, which proves that the logs match up to it (Raft thesis 3.5, 3.6.2).
 *
 * The follower does not consult its own configuration, which may be older than the leader's.
 */
export function commitAnnounced({ log, term, syncedInTerm, leaderCommit }: RaftState): void {
  if (log.announced === 0) return;
  const index = Math.max(Math.min(log.announced, syncedInTerm), Math.min(leaderCommit, log.lastIndex));
  log.maybeCommit({ index, term });
}

function isAnyPairQuorum({ id, tracker }: RaftState): boolean {
  const { length } = tracker.voters;
  return length > 1 && length <= MAX_VOTERS && !isJoint(tracker.configuration) && tracker.isVoter(id);
}

/**
 * An index that was announced before a suspension stays valid, because it precedes the entry that caused it.
 *
 * Reads wait for announced entries. While a follower is out of reach, a stall of the other one's disk would therefore
 * stop them, so announcements are suspended then too.
 */
function announceableIndex({ log, tracker, pendingConfIndex, leaderFirstIndex, syncedInTerm }: RaftState): Index {
  const isDegraded = tracker.voters.some((id) => tracker.get(id)?.state !== "replicate");
  const isSuspended = isDegraded || pendingConfIndex > log.applied || leaderFirstIndex > log.committed;
  return isSuspended ? log.announced : syncedInTerm;
}
