import { NO_NODE, type Index, type Term } from "../../lib/base/ids.ts";
import { MessageType } from "../../lib/proto/raft-message.ts";
import type { Message } from "../../lib/proto/raft-message.ts";
import { commitByQuorum } from "./leader-log.ts";
import type { Handlers } from "./handler.ts";
import type { Progress } from "./progress.ts";
import { propose } from "./proposal.ts";
import type { ProposalResult } from "./proposal.ts";
import type { RaftState } from "./raft-state.ts";
import { acknowledgeRead, handleReadIndex, releaseEarlyReads } from "./read-index.ts";
import { broadcastHeartbeat, sendAppend, sendCommit } from "./replication.ts";
import { becomeFollower } from "./roles.ts";
import { continueTransfer, transferTo } from "./transfer.ts";

/** Handles a message of the current term on the leader. */
export function stepLeader(raft: RaftState, message: Message): ProposalResult {
  if (message.type === MessageType.Prop) return propose(raft, message.entries);
  const handler = handlers[message.type];
  if (handler !== undefined) {
    handler(raft, message);
    return "accepted";
  }
  const progress = raft.tracker.get(message.from);
  if (progress !== undefined) memberHandlers[message.type]?.(raft, message, progress);
  return "accepted";
}

const handlers: Handlers = {
  [MessageType.Beat]: broadcastHeartbeat,
  [MessageType.CheckQuorum]: checkQuorum,
  [MessageType.ReadIndex]: handleReadIndex,
};

/** Handlers for messages that need the sender's progress. */
const memberHandlers: {
  readonly [Type in MessageType]?: (raft: RaftState, message: Message, progress: Progress) => void;
} = {
  [MessageType.AppResp]: (raft, message, progress) => {
    progress.isRecentlyActive = true;
    if (message.reject) handleRejection(raft, message, progress);
    else handleAcknowledgment(raft, message, progress);
  },
  [MessageType.HeartbeatResp]: handleHeartbeatResponse,
  [MessageType.SnapStatus]: handleSnapshotStatus,
  [MessageType.Unreachable]: (_raft, _message, progress) => {
    // The messages in flight are probably lost.
    if (progress.state === "replicate") progress.becomeProbe();
  },
  [MessageType.TransferLeader]: (raft, { from }, progress) => transferTo(raft, from, progress),
};

/** Steps down if no quorum has been active since the last check, and resets the activity flags for the next check. */
function checkQuorum(raft: RaftState): void {
  if (!raft.tracker.isQuorumActive) becomeFollower(raft, raft.term, NO_NODE);
  for (const id of raft.tracker.ids) {
    const progress = raft.tracker.get(id);
    if (progress !== undefined && id !== raft.id) progress.isRecentlyActive = false;
  }
}

/**
 * Handles an append that the follower rejected because the logs differ at the preceding entry. The follower's hint is
 * an index at which the logs may match. If the hint includes the follower's term, the leader skips its own entries of
 * higher terms, so that it needs at most one probe per term.
 */
function handleRejection(raft: RaftState, message: Message, progress: Progress): void {
  const { rejectHint, logTerm } = message;
  const hint = logTerm > 0 ? findProbeIndex(raft, rejectHint, logTerm) : rejectHint;
  if (!progress.maybeDecreaseTo(message.index, hint)) return;
  if (progress.state === "replicate") progress.becomeProbe();
  sendAppend(raft, message.from, { evenIfEmpty: true });
}

/**
 * A search that reaches terms on disk would need a read for each entry, so the probe goes to the log's start instead.
 * The follower responds to that with its commit index.
 */
function findProbeIndex({ log }: RaftState, rejectHint: Index, logTerm: Term): Index {
  const { index, term } = log.findConflictByTerm(rejectHint, logTerm);
  return term === 0 && index < rejectHint ? Math.min(index, log.firstIndex - 1) : index;
}

function handleAcknowledgment(raft: RaftState, message: Message, progress: Progress): void {
  const { from, index } = message;
  // Only a member with a diverged history can have committed entries beyond the leader's log.
  if (index > raft.log.lastIndex) return;
  // A probed follower may acknowledge the known match index again. The probe has still succeeded.
  const hasProgressed = progress.maybeUpdate(index) || (progress.match === index && progress.state === "probe");
  if (!hasProgressed) return;
  advanceState(raft, progress, index);
  if (commitByQuorum(raft)) {
    releaseEarlyReads(raft);
    for (const id of raft.tracker.ids) if (id !== raft.id) sendCommit(raft, id);
  } else if (from !== raft.id && progress.canBumpCommit(raft.log.committed)) {
    sendCommit(raft, from);
  }
  // The in-flight window may have free capacity again, so send as much as fits.
  if (from !== raft.id) while (sendAppend(raft, from, { evenIfEmpty: false }));
  continueTransfer(raft, from, progress);
}

function advanceState(raft: RaftState, progress: Progress, acked: number): void {
  switch (progress.state) {
    case "probe":
      progress.becomeReplicate();
      break;
    case "snapshot":
      // Replication can resume once the leader's log has every entry after the follower's match index, regardless of
      // which snapshot the follower applied.
      if (progress.match + 1 < raft.log.firstIndex) break;
      progress.becomeProbe();
      progress.becomeReplicate();
      break;
    case "replicate":
      progress.inflights.freeUpTo(acked);
      break;
  }
}

function handleHeartbeatResponse(raft: RaftState, message: Message, progress: Progress): void {
  progress.isRecentlyActive = true;
  progress.isFlowPaused = false;
  const isBehind = progress.match < raft.log.lastIndex;
  if (isBehind || progress.state === "probe") sendAppend(raft, message.from, { evenIfEmpty: true });
  continueTransfer(raft, message.from, progress);
  acknowledgeRead(raft, message);
}

/**
 * Handles the success or failure of a snapshot transfer. In both cases, appends pause until the follower's next
 * response.
 */
function handleSnapshotStatus(_raft: RaftState, { reject }: Message, progress: Progress): void {
  if (progress.state !== "snapshot") return;
  if (reject) progress.pendingSnapshot = 0; // must come first, or probing would start after the snapshot's index
  progress.becomeProbe();
  progress.isFlowPaused = true;
}
