import type { NodeId } from "../../lib/base/ids.ts";
import { MessageType } from "../../lib/proto/raft-message.ts";

/** The recipient of messages that request a write of entries, a snapshot or the hard state. */
export const LOCAL_APPEND_TARGET: NodeId = 0xffff_ffff_ffff_ffffn;

/** The recipient of messages that carry committed entries to apply. */
export const LOCAL_APPLY_TARGET: NodeId = 0xffff_ffff_ffff_fffen;

/**
 * Checks whether an ID belongs to a local target, which is this member's own log writer or apply loop, instead of to a
 * member.
 */
export function isLocalTarget(id: NodeId): boolean {
  return id === LOCAL_APPEND_TARGET || id === LOCAL_APPLY_TARGET;
}

const localTypes: ReadonlySet<MessageType> = new Set([
  MessageType.Hup,
  MessageType.Beat,
  MessageType.Unreachable,
  MessageType.SnapStatus,
  MessageType.CheckQuorum,
  MessageType.StorageAppend,
  MessageType.StorageAppendResp,
  MessageType.StorageApply,
  MessageType.StorageApplyResp,
]);

const responseTypes: ReadonlySet<MessageType> = new Set([
  MessageType.AppResp,
  MessageType.VoteResp,
  MessageType.HeartbeatResp,
  MessageType.Unreachable,
  MessageType.ReadIndexResp,
  MessageType.PreVoteResp,
  MessageType.StorageAppendResp,
  MessageType.StorageApplyResp,
]);

/** Checks whether messages of this type are local, meaning that they are never sent between members. */
export function isLocalMessage(type: MessageType): boolean {
  return localTypes.has(type);
}

/** Checks whether messages of this type are responses. */
export function isResponseMessage(type: MessageType): boolean {
  return responseTypes.has(type);
}
