import { decodeUtf8 } from "../base/utf8-text.ts";
import { decodeConfChange } from "./raft-codec-confchange.ts";
import { EntryType, type Entry, type Message } from "./raft-message.ts";

/** The field that marks a member of a standby in the context of a change. Quotes within JSON strings are escaped. */
const STANDBY_FIELD = '"isStandby":true';
/** The field that marks the addition of a learner which has a peer URL of the voter that it replaces. */
export const SHARED_URL_FIELD = '"sharesPeerURL":true';

/**
 * Checks whether etcd's server must never apply an entry. It panics on a ConfChangeV2. It counts the members of a standby
 * as ordinary learners, and would reject additions that the other members accept. It also rejects a shared peer URL.
 */
export function isKvorumOnlyEntry({ type, data }: Entry): boolean {
  if (type !== EntryType.ConfChange) return type === EntryType.ConfChangeV2;
  const context = decodeUtf8(decodeConfChange(data).context);
  return context.includes(STANDBY_FIELD) || context.includes(SHARED_URL_FIELD);
}

/**
 * Checks whether a message must never reach etcd's server. That includes a snapshot of a joint configuration, because
 * etcd would propose to leave that configuration if it became the leader.
 */
export function isKvorumOnlyMessage({ entries, snapshot }: Message): boolean {
  return entries.some(isKvorumOnlyEntry) || (snapshot?.metadata.confState.votersOutgoing.length ?? 0) > 0;
}
