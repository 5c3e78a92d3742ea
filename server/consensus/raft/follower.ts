import { NO_NODE } from "../../lib/base/ids.ts";
import { MessageType } from "../../lib/proto/raft-message.ts";
import type { Message } from "../../lib/proto/raft-message.ts";
import { commitAnnounced, handleAnnouncement } from "./early-commit.ts";
import { campaign } from "./election.ts";
import { handleAppend, handleHeartbeat, handleSnapshot } from "./follower-log.ts";
import type { Handlers } from "./handler.ts";
import { forward } from "./outbox.ts";
import type { ProposalResult } from "./proposal.ts";
import type { RaftState } from "./raft-state.ts";
import { handleReadIndexResponse } from "./read-index.ts";

/** Handles a message of the current term on a follower. */
export function stepFollower(raft: RaftState, message: Message): ProposalResult {
  if (message.type === MessageType.Prop) return forwardProposal(raft, message);
  handlers[message.type]?.(raft, message);
  return "accepted";
}

const handlers: Handlers = {
  [MessageType.App]: (raft, message) => {
    recordLeaderContact(raft, message);
    handleAppend(raft, message);
    commitAnnounced(raft);
  },
  [MessageType.Announce]: handleAnnouncement,
  [MessageType.Heartbeat]: (raft, message) => {
    recordLeaderContact(raft, message);
    handleHeartbeat(raft, message);
  },
  [MessageType.Snap]: (raft, message) => {
    recordLeaderContact(raft, message);
    handleSnapshot(raft, message);
  },
  [MessageType.TimeoutNow]: (raft) => campaign(raft, "transfer"),
  [MessageType.TransferLeader]: forwardToLeader,
  [MessageType.ReadIndex]: forwardToLeader,
  [MessageType.ReadIndexResp]: handleReadIndexResponse,
  [MessageType.ForgetLeader]: (raft) => {
    // Lease-based reads are safe only if followers do not forget the leader during its lease.
    if (raft.config.readOnly !== "lease-based") raft.leader = NO_NODE;
  },
};

function forwardProposal(raft: RaftState, message: Message): ProposalResult {
  if (raft.leader === NO_NODE || raft.config.disableProposalForwarding) return "dropped";
  forward(raft, message, raft.leader);
  return "accepted";
}

function forwardToLeader(raft: RaftState, message: Message): void {
  if (raft.leader !== NO_NODE) forward(raft, message, raft.leader);
}

function recordLeaderContact(raft: RaftState, { from }: Message): void {
  raft.electionElapsed = 0;
  raft.leader = from;
  raft.goneLeader = NO_NODE;
}
