import { NO_NODE } from "../../lib/base/ids.ts";
import { MessageType } from "../../lib/proto/raft-message.ts";
import type { Message, Snapshot } from "../../lib/proto/raft-message.ts";
import { restoreMembers } from "./conf-restore.ts";
import { areConfStatesEquivalent } from "./configuration.ts";
import { assert } from "../../lib/base/assert.ts";
import type { EntryId, Log } from "./log.ts";
import { LostEntriesError } from "./lost-entries-error.ts";
import { LogDivergedError } from "./log-diverged-error.ts";
import { send } from "./outbox.ts";
import type { RaftState } from "./raft-state.ts";
import { becomeFollower } from "./roles.ts";
import { switchToConfiguration } from "./switch-configuration.ts";

/** Appends the leader's entries, or rejects them with a hint about where the logs may match. */
export function handleAppend(raft: RaftState, message: Message): void {
  const { from: to, index, logTerm, entries } = message;
  raft.leaderCommit = Math.max(raft.leaderCommit, message.commit);
  checkLogNotDiverged(raft, message);
  if (index < raft.log.committed && !extendsEarlyCommit(raft, message)) {
    send(raft, { type: MessageType.AppResp, to, index: raft.log.committed });
  } else if (raft.log.maybeAppend({ index, term: logTerm }, entries, message.commit)) {
    send(raft, { type: MessageType.AppResp, to, index: index + entries.length });
  } else {
    // The hint skips all trailing entries whose terms are too high to match the leader's log at this index.
    const hint = raft.log.findConflictByTerm(Math.min(index, raft.log.lastIndex), logTerm);
    send(raft, { type: MessageType.AppResp, to, index, reject: true, rejectHint: hint.index, logTerm: hint.term });
  }
}

/**
 * Checks whether an append that begins below the commit index must be accepted. The leader cannot know of an early
 * commit, and would send the entries after it again only with the next heartbeat.
 */
function extendsEarlyCommit({ log }: RaftState, { index, logTerm, entries }: Message): boolean {
  return log.announced > index && index + entries.length > log.committed && log.matches({ index, term: logTerm });
}

/**
 * Throws if the leader's entries conflict with entries that this member has committed. A leader has every committed
 * entry (Raft thesis 3.6.3), so a conflict means that the leader was elected by members that lost their data. In this
 * case etcd responds with its commit index, and both sides retry forever.
 */
function checkLogNotDiverged({ log }: RaftState, { index, logTerm, entries }: Message): void {
  if (index > log.committed) return;
  checkTermMatches(log, { index, term: logTerm });
  for (const leaderEntry of entries) {
    if (leaderEntry.index > log.committed) return;
    checkTermMatches(log, leaderEntry);
  }
}

function checkTermMatches(log: Log, leaderEntry: EntryId): void {
  const localTerm = log.term(leaderEntry.index);
  if (localTerm !== undefined && localTerm !== leaderEntry.term) throw new LogDivergedError(leaderEntry, localTerm);
}

/** Advances to the leader's commit index and acknowledges the heartbeat. */
export function handleHeartbeat(raft: RaftState, { from: to, commit, context }: Message): void {
  // A heartbeat's commit index never exceeds the index that this member has acknowledged.
  if (commit > raft.log.lastIndex) throw new LostEntriesError(raft.log.lastIndex, commit);
  raft.log.commitTo(commit);
  send(raft, { type: MessageType.HeartbeatResp, to, context });
}

/**
 * Restores a snapshot, unless the log already contains its entries or its configuration does not include this member.
 * Responds with the index up to which the log matches the leader's.
 */
export function handleSnapshot(raft: RaftState, { from: to, snapshot }: Message): void {
  const isRestored = snapshot !== undefined && restore(raft, snapshot);
  const index = isRestored ? raft.log.lastIndex : raft.log.committed;
  send(raft, { type: MessageType.AppResp, to, index });
}

/**
 * Checks whether a snapshot that was sent in an earlier term may be accepted in the current term. The snapshot holds
 * only committed entries. However, the current leader treats the acknowledgment as a match with its own log, so that
 * leader must be known to have those entries. etcd ignores all snapshots of earlier terms, so its transfers restart
 * after each election.
 */
export function isSnapshotKnownToLeader(raft: RaftState, { from, snapshot }: Message): boolean {
  if (raft.role !== "follower" || raft.leader === NO_NODE || snapshot === undefined) return false;
  return from === raft.leader || snapshot.metadata.index <= raft.leaderCommit;
}

function restore(raft: RaftState, snapshot: Snapshot): boolean {
  const { index, term, confState } = snapshot.metadata;
  if (index <= raft.log.committed) return false;
  if (raft.role !== "follower") {
    becomeFollower(raft, raft.term + 1, NO_NODE);
    return false;
  }
  const members = [...confState.voters, ...confState.learners, ...confState.votersOutgoing];
  if (!members.includes(raft.id)) return false;
  if (raft.log.matches({ index, term })) {
    // The log already has the entries, and the snapshot proves that they are committed.
    raft.log.commitTo(index);
    return false;
  }
  raft.membersBeforeSnapshot ??= raft.tracker.members;
  raft.log.restore(snapshot);
  raft.tracker.resetVotes();
  const restored = restoreMembers(confState, raft.tracker.newMemberOptions(raft.log.lastIndex));
  assert(
    areConfStatesEquivalent(confState, switchToConfiguration(raft, restored)),
    "the snapshot's configuration is restored",
  );
  return true;
}
