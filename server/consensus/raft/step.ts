import { NO_NODE } from "../../lib/base/ids.ts";
import { unreachable } from "../../lib/base/assert.ts";
import { MessageType } from "../../lib/proto/raft-message.ts";
import type { Message } from "../../lib/proto/raft-message.ts";
import { entriesApplied, snapshotApplied } from "./applied.ts";
import { stepCandidate } from "./candidate.ts";
import { recordSync } from "./early-commit.ts";
import { campaign, endLease, handleVoteRequest, isInLease } from "./election.ts";
import { stepFollower } from "./follower.ts";
import { handleSnapshot, isSnapshotKnownToLeader } from "./follower-log.ts";
import type { Handlers } from "./handler.ts";
import { stepLeader } from "./leader.ts";
import { send } from "./outbox.ts";
import type { ProposalResult } from "./proposal.ts";
import type { RaftState } from "./raft-state.ts";
import { becomeFollower } from "./roles.ts";

/**
 * Handles one message. Checks its term first, then runs the handler shared by all roles or, if there is none, the
 * current role's.
 */
export function step(raft: RaftState, message: Message): ProposalResult {
  // Local messages have no term.
  if (message.term > raft.term) {
    if (!enterTerm(raft, message)) return "accepted";
  } else if (message.term < raft.term && message.term !== 0) {
    handleStaleMessage(raft, message);
    return "accepted";
  }
  const handler = handlers[message.type];
  if (handler === undefined) return stepRole(raft, message);
  handler(raft, message);
  return "accepted";
}

/** Handlers that are shared by all roles. */
const handlers: Handlers = {
  [MessageType.Hup]: (raft) => campaign(raft, raft.config.preVote ? "pre-election" : "election"),
  [MessageType.Vote]: handleVoteRequest,
  [MessageType.PreVote]: handleVoteRequest,
  [MessageType.StorageAppendResp]: (raft, message) => {
    const { index, logTerm, snapshot } = message;
    if (index !== 0) raft.log.stableTo({ index, term: logTerm });
    if (snapshot !== undefined) snapshotApplied(raft, snapshot);
    recordSync(raft, message);
  },
  [MessageType.StorageApplyResp]: (raft, { entries }) => entriesApplied(raft, entries),
};

function stepRole(raft: RaftState, message: Message): ProposalResult {
  switch (raft.role) {
    case "leader":
      return stepLeader(raft, message);
    case "candidate":
    case "pre-candidate":
      return stepCandidate(raft, message);
    case "follower":
      return stepFollower(raft, message);
    default:
      return unreachable(raft.role);
  }
}

/**
 * Handles a message of a later term, which usually makes this member a follower. Returns false if the message must be
 * ignored.
 */
function enterTerm(raft: RaftState, message: Message): boolean {
  const { type, from, term } = message;
  const isVoteRequest = type === MessageType.Vote || type === MessageType.PreVote;
  if (isVoteRequest && (from === raft.leader || from === raft.goneLeader)) endLease(raft);
  if (isVoteRequest && isInLease(raft, message)) return false;
  // A pre-vote request and a granted pre-vote carry a future term, so the local term does not change. A rejected
  // pre-vote carries the sender's actual term, which is later.
  if (type === MessageType.PreVote || (type === MessageType.PreVoteResp && !message.reject)) return true;
  const isFromLeader = type === MessageType.App || type === MessageType.Heartbeat || type === MessageType.Snap;
  becomeFollower(raft, term, isFromLeader ? from : NO_NODE);
  return true;
}

function handleStaleMessage(raft: RaftState, message: Message): void {
  const { type, from: to } = message;
  const isFromLeader = type === MessageType.App || type === MessageType.Heartbeat;
  if (isFromLeader && (raft.config.checkQuorum || raft.config.preVote)) {
    // This member's term may be ahead of an active leader's, while the others ignore its vote requests because of the
    // leader's lease. A response with the higher term makes the leader step down, so that this member can rejoin.
    send(raft, { type: MessageType.AppResp, to });
  } else if (type === MessageType.PreVote) {
    // Dropping the request could deadlock a cluster in which pre-vote was just enabled.
    send(raft, { type: MessageType.PreVoteResp, to, reject: true });
  } else if (type === MessageType.StorageAppendResp && message.snapshot !== undefined) {
    // Entries written in an earlier term may have been replaced since, but a snapshot is valid in any term.
    snapshotApplied(raft, message.snapshot);
  } else if (type === MessageType.Snap && isSnapshotKnownToLeader(raft, message)) {
    handleSnapshot(raft, { ...message, from: raft.leader });
  }
}
