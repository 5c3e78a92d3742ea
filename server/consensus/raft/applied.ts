import type { Index } from "../../lib/base/ids.ts";
import type { Entry, Snapshot } from "../../lib/proto/raft-message.ts";
import { leaveJointEntry } from "./conf-change.ts";
import { payloadSize } from "../../lib/proto/payload-size.ts";
import { entriesSize } from "./limit-entries.ts";
import { reduceUncommittedSize } from "./leader-log.ts";
import { propose } from "./proposal.ts";
import type { RaftState } from "./raft-state.ts";

/** Records that the application has applied these entries. */
export function entriesApplied(raft: RaftState, entries: readonly Entry[]): void {
  const last = entries.at(-1);
  if (last === undefined) return;
  appliedTo(raft, last.index, entriesSize(entries));
  reduceUncommittedSize(raft, payloadSize(entries));
}

/** Records that the snapshot has been written and applied. */
export function snapshotApplied(raft: RaftState, { metadata }: Snapshot): void {
  raft.log.stableSnapshotTo(metadata.index);
  if (!raft.log.hasUnstableSnapshot) raft.membersBeforeSnapshot = undefined;
  appliedTo(raft, metadata.index, 0);
}

function appliedTo(raft: RaftState, index: Index, size: number): void {
  raft.log.appliedTo(Math.max(index, raft.log.applied), size);
  leaveJointIfDue(raft);
}

/**
 * Makes the leader propose to leave a joint configuration once it has applied that configuration. The proposal is dropped
 * during a leadership transfer, so it is repeated whenever entries are applied, and when the transfer has failed.
 */
export function leaveJointIfDue(raft: RaftState): void {
  const isLeaderWithoutPendingChange = raft.log.applied >= raft.pendingConfIndex && raft.role === "leader";
  if (isLeaderWithoutPendingChange && raft.tracker.configuration.autoLeave) propose(raft, [leaveJointEntry]);
}
