import { NO_NODE } from "../../lib/base/ids.ts";
import { MessageType } from "../../lib/proto/raft-message.ts";
import type { Message } from "../../lib/proto/raft-message.ts";
import { requestVotes } from "./election.ts";
import { stepFollower } from "./follower.ts";
import type { Handlers } from "./handler.ts";
import type { ProposalResult } from "./proposal.ts";
import type { RaftState } from "./raft-state.ts";
import { broadcastAppend } from "./replication.ts";
import { becomeFollower, becomeLeader } from "./roles.ts";

/** Handles a message of the current term on a candidate or pre-candidate. */
export function stepCandidate(raft: RaftState, message: Message): ProposalResult {
  if (message.type === MessageType.Prop) return "dropped";
  handlers[message.type]?.(raft, message);
  return "accepted";
}

const handlers: Handlers = {
  [MessageType.App]: followWinner,
  [MessageType.Heartbeat]: followWinner,
  [MessageType.Snap]: followWinner,
  [MessageType.VoteResp]: (raft, message) => {
    if (raft.role === "candidate") countVote(raft, message);
  },
  [MessageType.PreVoteResp]: (raft, message) => {
    if (raft.role === "pre-candidate") countVote(raft, message);
  },
};

/** Becomes a follower of the member that won the election in this term. */
function followWinner(raft: RaftState, message: Message): void {
  becomeFollower(raft, message.term, message.from);
  stepFollower(raft, message);
}

/**
 * A candidate wins only with its own vote, which waits for its disk. Otherwise a power failure could erase its term,
 * and it could lead that term again with other entries. A pre-candidate waits too, so that a member with a stalled disk
 * starts no election that it cannot win.
 */
function countVote(raft: RaftState, { from, reject, commit, logTerm }: Message): void {
  // A learner has reported a commit. The votes must wait until any membership change in it is applied.
  if (reject && raft.log.maybeCommit({ index: commit, term: logTerm })) return becomeFollower(raft, raft.term, NO_NODE);
  raft.tracker.recordVote(from, !reject);
  const result = raft.tracker.voteResult;
  if (result === "lost") becomeFollower(raft, raft.term, NO_NODE);
  if (result !== "won" || !raft.tracker.hasVoted(raft.id)) return;
  if (raft.role === "pre-candidate") {
    requestVotes(raft, "election");
  } else {
    becomeLeader(raft);
    broadcastAppend(raft);
  }
}
