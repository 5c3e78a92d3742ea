import { assert } from "../../lib/base/assert.ts";
import { NO_NODE } from "../../lib/base/ids.ts";
import type { Entry } from "../../lib/proto/raft-message.ts";
import { asConfChangeV2, confChangeOfEntry } from "./conf-change.ts";
import type { AnyConfChange } from "./conf-change.ts";
import { isJoint } from "./configuration.ts";
import { checkProposedEntries } from "./early-commit.ts";
import { appendAsLeader, emptyEntry } from "./leader-log.ts";
import type { RaftState } from "./raft-state.ts";
import { broadcastAppend } from "./replication.ts";

/**
 * Whether a proposal was appended to the leader's log or forwarded to the leader, or was dropped and must be retried.
 */
export type ProposalResult = "accepted" | "dropped";

/** Appends proposals to the leader's log and broadcasts them. */
export function propose(raft: RaftState, entries: readonly Entry[]): ProposalResult {
  assert(entries.length > 0, "a proposal has at least one entry");
  const isMember = raft.tracker.get(raft.id) !== undefined;
  if (!isMember || raft.leadTransferee !== NO_NODE) return "dropped";
  const checked = entries.map((entry, i) => checkConfChange(raft, entry, raft.log.lastIndex + 1 + i));
  if (!appendAsLeader(raft, checked)) return "dropped";
  checkProposedEntries(raft, checked);
  broadcastAppend(raft);
  return "accepted";
}

/** Checks whether every membership change among the entries is currently allowed. */
export function areConfChangesAllowed(raft: RaftState, entries: readonly Entry[]): boolean {
  if (raft.config.disableConfChangeValidation) return true;
  return entries.every((entry) => {
    const change = confChangeOfEntry(entry);
    return change === undefined || isConfChangeAllowed(raft, change);
  });
}

/** Replaces a membership change that is not currently allowed with an empty entry. The proposer is not notified. */
function checkConfChange(raft: RaftState, entry: Entry, index: number): Entry {
  const change = confChangeOfEntry(entry);
  if (change === undefined) return entry;
  if (!raft.config.disableConfChangeValidation && !isConfChangeAllowed(raft, change)) return emptyEntry;
  raft.pendingConfIndex = index;
  return entry;
}

function isConfChangeAllowed(raft: RaftState, change: AnyConfChange): boolean {
  const isPending = raft.pendingConfIndex > raft.log.applied;
  // A proposal without changes counts as leaving the joint configuration, regardless of its transition.
  const isLeavingJoint = asConfChangeV2(change).changes.length === 0;
  return !isPending && isJoint(raft.tracker.configuration) === isLeavingJoint;
}
