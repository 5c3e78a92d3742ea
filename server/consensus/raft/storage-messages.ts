import type { Entry, Message } from "../../lib/proto/raft-message.ts";
import { MessageType } from "../../lib/proto/raft-message.ts";
import { LOCAL_APPEND_TARGET, LOCAL_APPLY_TARGET } from "./local-target.ts";
import { makeMessage } from "./make-message.ts";
import type { RaftState } from "./raft-state.ts";
import type { Ready } from "./ready.ts";

type Writes = Pick<Ready, "entries" | "hardState" | "snapshot">;

/**
 * Builds a write request. Returns undefined if there is nothing to write and no response is waiting for earlier writes
 * to complete.
 */
export function storageAppend(raft: RaftState, writes: Writes): Message | undefined {
  const { entries, hardState, snapshot } = writes;
  const pendingResponses = raft.messagesAfterAppend;
  if (entries.length === 0 && !hardState && !snapshot && pendingResponses.length === 0) return undefined;
  const response = storageAppendResponse(raft, writes);
  return makeMessage({
    type: MessageType.StorageAppend,
    to: LOCAL_APPEND_TARGET,
    from: raft.id,
    entries,
    // The hard state is carried in the message's own fields. All zeros mean that it has not changed.
    term: hardState?.term,
    vote: hardState?.vote,
    commit: hardState?.commit,
    snapshot,
    // The leader's own acknowledgment comes first, so that it is counted while the entries are still in memory.
    responses: response === undefined ? pendingResponses : [...pendingResponses, response],
  });
}

/**
 * Builds the response that reports this write and all earlier ones as complete. Returns undefined if Raft does not need
 * one.
 *
 * The response carries the last entry of the log and the current term. Raft ignores that entry if the term has changed,
 * because of an ABA problem: the entries may have been replaced and then restored while writes of both versions were in
 * flight. Reading storage before the last of those writes completes would return the wrong entries.
 *
 * The response carries the last entry even if this write has no entries. A new term always causes a write, so no entry
 * stays unstable forever.
 */
export function storageAppendResponse(raft: RaftState, { snapshot }: Pick<Writes, "snapshot">): Message | undefined {
  const last = raft.log.hasUnstableEntries ? raft.log.lastEntryId : undefined;
  if (last === undefined && snapshot === undefined) return undefined;
  return makeMessage({
    type: MessageType.StorageAppendResp,
    to: raft.id,
    from: LOCAL_APPEND_TARGET,
    term: raft.term,
    index: last?.index,
    logTerm: last?.term,
    snapshot,
  });
}

/** Builds a request to apply entries. Returns undefined if there are none. */
export function storageApply(raft: RaftState, entries: readonly Entry[]): Message | undefined {
  const response = storageApplyResponse(raft, entries);
  if (response === undefined) return undefined;
  const { type, to } = { type: MessageType.StorageApply, to: LOCAL_APPLY_TARGET };
  return makeMessage({ type, to, from: raft.id, entries, responses: [response] });
}

/**
 * Builds the response that reports these entries as applied. It has no term, because committed entries are valid in any
 * term.
 */
export function storageApplyResponse(raft: RaftState, entries: readonly Entry[]): Message | undefined {
  if (entries.length === 0) return undefined;
  return makeMessage({ type: MessageType.StorageApplyResp, to: raft.id, from: LOCAL_APPLY_TARGET, entries });
}
