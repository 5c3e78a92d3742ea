import { NO_NODE } from "../../lib/base/ids.ts";
import type { NodeId } from "../../lib/base/ids.ts";
import { MessageType } from "../../lib/proto/raft-message.ts";
import { send } from "./outbox.ts";
import type { Progress } from "./progress.ts";
import type { RaftState } from "./raft-state.ts";
import { sendAppend } from "./replication.ts";
import { abortTransfer } from "./roles.ts";

/** Starts a leadership transfer (Raft thesis 3.10). Proposals are dropped until it completes or is aborted. */
export function transferTo(raft: RaftState, target: NodeId, progress: Progress): void {
  if (progress.isLearner || raft.leadTransferee === target) return;
  if (raft.leadTransferee !== NO_NODE) abortTransfer(raft);
  if (target === raft.id) return;
  // The transfer must complete within one election timeout from now.
  raft.electionElapsed = 0;
  raft.leadTransferee = target;
  if (progress.match === raft.log.lastIndex) sendTimeoutNow(raft, target);
  else sendAppend(raft, target, { evenIfEmpty: true });
}

/**
 * Sends TimeoutNow if the follower is the transfer's target and has caught up. Called for append and heartbeat
 * responses.
 *
 * The message is repeated with every heartbeat, because the target does not campaign while it has a committed but
 * unapplied membership change, such as its own promotion. etcd sends it only once, and then accepts no writes until an
 * election timeout has passed.
 */
export function continueTransfer(raft: RaftState, id: NodeId, progress: Progress): void {
  if (id === raft.leadTransferee && progress.match === raft.log.lastIndex) sendTimeoutNow(raft, id);
}

function sendTimeoutNow(raft: RaftState, to: NodeId): void {
  send(raft, { type: MessageType.TimeoutNow, to });
}
