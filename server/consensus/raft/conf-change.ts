import {
  decodeConfChange,
  decodeConfChangeV2,
  encodeConfChange,
  encodeConfChangeV2,
} from "../../lib/proto/raft-codec-confchange.ts";
import { ConfChangeTransition, EntryType } from "../../lib/proto/raft-message.ts";
import type { ConfChange, ConfChangeV2, Entry } from "../../lib/proto/raft-message.ts";

/** A membership change in either of etcd's encodings. */
export type AnyConfChange = ConfChange | ConfChangeV2;

/** The change that leaves a joint configuration. */
export const leaveJointChange: ConfChangeV2 = {
  transition: ConfChangeTransition.Auto,
  changes: [],
  context: undefined,
};

/** The entry that leaves a joint configuration. It has no data, so the uncommitted size limit never rejects it. */
export const leaveJointEntry: Entry = { type: EntryType.ConfChangeV2, term: 0, index: 0, data: undefined };

/** Converts a change to ConfChangeV2, which can express every ConfChange. */
export function asConfChangeV2(change: AnyConfChange): ConfChangeV2 {
  if ("changes" in change) return change;
  const { type, nodeId, context } = change;
  return { transition: ConfChangeTransition.Auto, changes: [{ type, nodeId }], context };
}

/** Checks whether a change leaves the joint configuration. Such a change is empty except for its context. */
export function isLeaveJoint(change: ConfChangeV2): boolean {
  return change.transition === ConfChangeTransition.Auto && change.changes.length === 0;
}

/** Returns how a change enters a joint configuration, or "none" for a simple change. */
export function jointTransitionOf(change: ConfChangeV2): "none" | "auto-leave" | "explicit-leave" {
  if (change.transition === ConfChangeTransition.JointExplicit) return "explicit-leave";
  if (change.transition === ConfChangeTransition.JointImplicit || change.changes.length > 1) return "auto-leave";
  return "none";
}

/** Returns the log entry that proposes a change, in the change's own encoding. */
export function entryOfConfChange(change: AnyConfChange): Entry {
  return "changes" in change
    ? { type: EntryType.ConfChangeV2, term: 0, index: 0, data: encodeConfChangeV2(change) }
    : { type: EntryType.ConfChange, term: 0, index: 0, data: encodeConfChange(change) };
}

/** Decodes the change in an entry. Returns undefined for a normal entry. */
export function confChangeOfEntry(entry: Entry): AnyConfChange | undefined {
  if (entry.type === EntryType.ConfChange) return decodeConfChange(entry.data);
  if (entry.type === EntryType.ConfChangeV2) return decodeConfChangeV2(entry.data);
  return undefined;
}
