import { NO_NODE } from "../../lib/base/ids.ts";
import type { Index, NodeId } from "../../lib/base/ids.ts";
import { MessageType } from "../../lib/proto/raft-message.ts";
import type { Message } from "../../lib/proto/raft-message.ts";
import { acceptsAnnouncements } from "./early-commit.ts";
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

/** Handles the leader's response on a follower. */
export function handleReadIndexResponse(raft: RaftState, response: Message): void {
  const { index, logTerm, entries } = response;
  const context = entries[0]?.data;
  if (entries.length !== 1 || context === undefined) return;
  if (logTerm === 0) raft.readStates.push({ index, context });
  else respondToRead(raft, { ...response, from: raft.id }, index);
}

/** Responds to the held reads whose index has been committed. */
export function releaseHeldReads(raft: RaftState): void {
  if (raft.heldReads.length === 0) return;
  const reads = raft.heldReads;
  raft.heldReads = [];
  for (const { request, index } of reads) respondToRead(raft, request, index);
}

function hasCommittedInTerm(raft: RaftState): boolean {
  return raft.log.term(raft.log.committed) === raft.term;
}

function confirmRead(raft: RaftState, request: Message): void {
  // See `RawNode.confirmLeader` for `reject`.
  const index = request.reject ? raft.log.committed : raft.log.possibleCommit;
  if (raft.tracker.isSingleton || raft.config.readOnly === "lease-based" || formsQuorumWithLeader(raft, request.from)) {
    respondToRead(raft, request, index);
    return;
  }
  raft.reads.add(raft.id, { request, index });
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

/**
 * Responds to a confirmed read. An announced entry may never commit, and a reader would then wait for its index forever.
 * The read is therefore held until the commit, and dropped if the term ends first. A peer that accepts announcements
 * holds the read itself, because it may commit first. The response's `logTerm` tells it to.
 */
function respondToRead(raft: RaftState, request: Message, index: Index): void {
  const { from: to, entries } = request;
  const isLocal = to === NO_NODE || to === raft.id;
  if (index <= raft.log.committed) {
    if (isLocal) raft.readStates.push({ index, context: readContextOf(request) });
    else send(raft, { type: MessageType.ReadIndexResp, to, index, entries });
  } else if (!isLocal && acceptsAnnouncements(raft, to)) {
    send(raft, { type: MessageType.ReadIndexResp, to, index, entries, logTerm: raft.term });
  } else if (raft.heldReads.length < MAX_PENDING_READS) raft.heldReads.push({ request, index });
}
