import { assert, must } from "../../lib/base/assert.ts";
import type { Index, NodeId } from "../../lib/base/ids.ts";
import { EntryType, MessageType } from "../../lib/proto/raft-message.ts";
import type { Entry } from "../../lib/proto/raft-message.ts";
import { leaveJointEntry } from "./conf-change.ts";
import { isJoint } from "./configuration.ts";
import { acceptsAnnouncements } from "./early-commit.ts";
import { payloadSize } from "../../lib/proto/payload-size.ts";
import { send } from "./outbox.ts";
import type { Progress } from "./progress.ts";
import type { RaftState } from "./raft-state.ts";

/**
 * The soft limit on bytes in flight to a follower that is catching up. Without it, the entries that the follower lacks
 * could overflow the transport's queue.
 */
const CATCH_UP_WINDOW_BYTES = 8 * 1024 * 1024;

/** Sends each follower its next entries, or just the commit index if there are none. */
export function broadcastAppend(raft: RaftState): void {
  for (const id of raft.tracker.ids) if (id !== raft.id) sendAppend(raft, id, { evenIfEmpty: true });
}

/** Sends a follower its next entries and the commit index. `sendAnnouncements` reports the commit of announced entries. */
export function sendCommit(raft: RaftState, to: NodeId): void {
  const { announced } = must(raft.tracker.get(to), "the recipient of a commit index is a member");
  const isAnnounced = announced >= raft.log.committed && acceptsAnnouncements(raft, to);
  sendAppend(raft, to, { evenIfEmpty: !isAnnounced });
}

/** Sends a follower its next entries, or a snapshot if they are compacted. Returns false if nothing was sent. */
export function sendAppend(raft: RaftState, to: NodeId, { evenIfEmpty }: { readonly evenIfEmpty: boolean }): boolean {
  const progress = must(raft.tracker.get(to), "the recipient of an append is a member");
  if (progress.isPaused) return false;
  const index = progress.next - 1;
  const logTerm = raft.log.term(index);
  // A term within the log is unknown only while the storage reads it from disk.
  if (logTerm === undefined) return progress.next < raft.log.firstIndex && sendSnapshot(raft, to, progress);
  const isThrottled =
    (progress.state === "probe" || progress.inflights.bytes >= CATCH_UP_WINDOW_BYTES) &&
    raft.config.isCatchingUp?.(to, progress.next);
  const entries = isThrottled ? [] : nextEntries(raft, progress);
  if (entries?.length === 0 && !evenIfEmpty) return false;
  if (entries === undefined) return evenIfEmpty && sendSnapshot(raft, to, progress);
  const withheld = entries.findLast((entry) => entry.type !== EntryType.Normal && raft.config.cannotApply?.(to, entry));
  if (withheld) return sendSnapshotAfter(raft, to, progress, withheld.index);

  const commit = raft.log.committed;
  send(raft, { type: MessageType.App, to, index, logTerm, entries, commit });
  progress.sentEntries(entries.length, payloadSize(entries));
  if (isThrottled) progress.isFlowPaused = true;
  progress.sentCommit(commit);
  return true;
}

/**
 * Returns the entries to send next, or undefined if they are compacted. Returns no entries if the in-flight window is
 * full, so that only empty appends are sent. If all in-flight messages were lost, the response to an empty append frees
 * the window.
 */
function nextEntries(raft: RaftState, progress: Progress): readonly Entry[] | undefined {
  if (progress.state === "replicate" && progress.inflights.isFull) return [];
  return raft.log.entriesFrom(progress.next, raft.config.maxSizePerMessage);
}

function sendSnapshot(raft: RaftState, to: NodeId, progress: Progress): boolean {
  if (!mayGetSnapshot(raft, to, progress)) return false;
  const snapshot = raft.log.snapshot();
  if (snapshot === undefined) return false;
  assert(snapshot.metadata.index > 0, "a compacted log has a snapshot");
  progress.becomeSnapshot(snapshot.metadata.index);
  send(raft, { type: MessageType.Snap, to, snapshot });
  return true;
}

/**
 * Sends a snapshot to move a follower past a change that it cannot apply. Does nothing until the leader has
 * applied that change and left the joint configuration.
 */
function sendSnapshotAfter(raft: RaftState, to: NodeId, progress: Progress, changeIndex: Index): boolean {
  const { applied } = raft.log;
  const snapshot = raft.log.snapshot();
  if (!snapshot || applied < changeIndex || !mayGetSnapshot(raft, to, progress)) return false;
  progress.becomeSnapshot(applied);
  send(raft, { type: MessageType.Snap, to, snapshot });
  return true;
}

/** A member must not be put into a joint configuration that it could not leave. */
function mayGetSnapshot(raft: RaftState, to: NodeId, progress: Progress): boolean {
  if (!progress.isRecentlyActive) return false;
  return !(isJoint(raft.tracker.configuration) && raft.config.cannotApply?.(to, leaveJointEntry));
}

/** Sends a heartbeat to every follower. The responses confirm pending reads. */
export function broadcastHeartbeat(raft: RaftState): void {
  for (const id of raft.tracker.ids) sendHeartbeat(raft, id);
}

/** Sends a heartbeat to one member. Does nothing if `to` is the leader itself or is not a member. */
export function sendHeartbeat(raft: RaftState, to: NodeId): void {
  const progress = raft.tracker.get(to);
  if (to === raft.id || progress === undefined) return;
  // Cap the commit index at the follower's match index, because the rest of its log may differ from the leader's.
  const commit = Math.min(progress.match, raft.log.committed);
  send(raft, { type: MessageType.Heartbeat, to, commit, context: raft.reads.context });
  progress.sentCommit(commit);
}
