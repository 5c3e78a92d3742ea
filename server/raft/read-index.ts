import { NO_NODE } from "../base/ids.ts";
import type { Index, NodeId } from "../base/ids.ts";
import { MessageType } from "../proto/raft-message.ts";
import type { Message } from "../proto/raft-message.ts";
import { send } from "./outbox.ts";
import type { RaftState } from "./raft-state.ts";
import { MAX_PENDING_READS, readContextOf } from "./read-queue.ts";
import { broadcastHeartbeat } from "./replication.ts";

/**
 * Handles a read request on the leader (Raft thesis 6.4). Until a leader has committed an entry of its own term, its
 * commit index may be behind that of earlier leaders. The read waits for that commit, even with a single voter.
 */
export function handleReadIndex(raft: RaftState, request: Message): void {
  if (request.entries[0]?.data === undefined) return;
  if (hasCommittedInTerm(raft)) confirmRead(raft, request);
  else if (raft.earlyReads.length < MAX_PENDING_READS) raft.earlyReads.push(request);
}

/** Resumes the reads that were waiting for the first commit of the term. Called when the commit index advances. */
export function releaseEarlyReads(raft: RaftState): void {
  if (raft.earlyReads.length === 0 || !hasCommittedInTerm(raft)) return;
  const reads = raft.earlyReads;
  raft.earlyReads = [];
  for (const read of reads) confirmRead(raft, read);
}

/**
 * Records a follower's heartbeat response. Once a quorum has confirmed a read, responds to it and to all earlier reads.
 */
export function acknowledgeRead(raft: RaftState, { from, context }: Message): void {
  if (raft.config.readOnly !== "safe" || context === undefined) return;
  raft.reads.acknowledge(from, context);
  for (const { request, index } of raft.reads.takeConfirmed(raft.tracker.configuration))
    respondToRead(raft, request, index);
}

function hasCommittedInTerm(raft: RaftState): boolean {
  return raft.log.term(raft.log.committed) === raft.term;
}

function confirmRead(raft: RaftState, request: Message): void {
  if (raft.tracker.isSingleton || raft.config.readOnly === "lease-based" || formsQuorumWithLeader(raft, request.from)) {
    respondToRead(raft, request, raft.log.committed);
    return;
  }
  raft.reads.add(raft.id, { request, index: raft.log.committed });
  broadcastHeartbeat(raft);
}

/**
 * Checks whether the leader and the requester form a quorum, as two of three voters do. In that case no heartbeat is
 * needed. The response carries the leader's term, and a requester that has seen a later term ignores it. Both members
 * were therefore still in this term after the read began, which is all that a heartbeat would prove. This holds only
 * for the requester's own read.
 */
function formsQuorumWithLeader(raft: RaftState, requester: NodeId): boolean {
  if (requester === NO_NODE || requester === raft.id) return false;
  return raft.tracker.ackResult(new Map<NodeId, boolean>().set(raft.id, true).set(requester, true)) === "won";
}

function respondToRead(raft: RaftState, request: Message, index: Index): void {
  if (request.from === NO_NODE || request.from === raft.id) {
    raft.readStates.push({ index, context: readContextOf(request) });
    return;
  }
  send(raft, { type: MessageType.ReadIndexResp, to: request.from, index, entries: request.entries });
}
