import { assert, must } from "../../lib/base/assert.ts";
import { NO_NODE } from "../../lib/base/ids.ts";
import type { NodeId, Term } from "../../lib/base/ids.ts";
import { appendAsLeader, emptyEntry } from "./leader-log.ts";
import type { RaftState } from "./raft-state.ts";
import { ReadQueue } from "./read-queue.ts";

/** Becomes a follower in the given term. `leader` is NO_NODE if the leader is not known yet. */
export function becomeFollower(raft: RaftState, term: Term, leader: NodeId): void {
  reset(raft, term);
  raft.leader = leader;
  raft.role = "follower";
}

/** Becomes a candidate in the next term and votes for itself. */
export function becomeCandidate(raft: RaftState): void {
  assert(raft.role !== "leader", "a leader does not campaign");
  reset(raft, raft.term + 1);
  raft.vote = raft.id;
  raft.role = "candidate";
}

/** Becomes a pre-candidate. The term and the vote do not change, so a pre-vote does not disrupt the cluster. */
export function becomePreCandidate(raft: RaftState): void {
  assert(raft.role !== "leader", "a leader does not campaign");
  raft.tracker.resetVotes();
  raft.leader = NO_NODE;
  raft.role = "pre-candidate";
}

/** Becomes the leader and appends an empty entry of the new term. */
export function becomeLeader(raft: RaftState): void {
  assert(raft.role !== "follower", "a follower does not become leader without an election");
  reset(raft, raft.term);
  raft.leader = raft.id;
  raft.role = "leader";
  const ownProgress = must(raft.tracker.get(raft.id), "a leader is a member");
  ownProgress.becomeReplicate();
  ownProgress.isRecentlyActive = true;
  // The tail of the log may hold a membership change. Waiting until all of it is applied is simpler than scanning it.
  raft.pendingConfIndex = raft.log.lastIndex;
  assert(appendAsLeader(raft, [emptyEntry]), "an empty entry is never refused");
}

/** Cancels any leadership transfer in progress. */
export function abortTransfer(raft: RaftState): void {
  raft.leadTransferee = NO_NODE;
}

function reset(raft: RaftState, term: Term): void {
  if (raft.term !== term) {
    raft.term = term;
    raft.vote = NO_NODE;
    raft.goneLeader = NO_NODE;
  }
  raft.leader = NO_NODE;
  raft.leaderCommit = 0;
  raft.log.announced = 0;
  raft.syncedInTerm = 0;
  raft.leaderFirstIndex = 0;
  raft.electionElapsed = 0;
  raft.heartbeatElapsed = 0;
  raft.randomizedElectionTicks = undefined;
  abortTransfer(raft);
  raft.tracker.resetVotes();
  raft.tracker.resetProgress(raft.id, raft.log.lastIndex);
  raft.pendingConfIndex = 0;
  raft.uncommittedSize = 0;
  raft.reads = new ReadQueue();
  raft.earlyReads = [];
  raft.heldReads = [];
}
