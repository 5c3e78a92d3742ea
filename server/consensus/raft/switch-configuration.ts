import { assert } from "../../lib/base/assert.ts";
import { NO_NODE } from "../../lib/base/ids.ts";
import type { ConfState } from "../../lib/proto/raft-message.ts";
import { changeMembers } from "./change-members.ts";
import type { AnyConfChange } from "./conf-change.ts";
import type { Members } from "./conf-changer.ts";
import { restoreMembers } from "./conf-restore.ts";
import { areConfStatesEquivalent, confStateOf } from "./configuration.ts";
import { commitByQuorum } from "./leader-log.ts";
import type { RaftState } from "./raft-state.ts";
import { broadcastAppend, sendAppend } from "./replication.ts";
import { abortTransfer, becomeFollower } from "./roles.ts";

/** Applies a committed membership change. */
export function applyConfChange(raft: RaftState, change: AnyConfChange): ConfState {
  const previousMembers = raft.membersBeforeSnapshot ?? raft.tracker.members;
  const members = changeMembers(previousMembers, change, raft.tracker.newMemberOptions(raft.log.lastIndex));
  if (raft.membersBeforeSnapshot === undefined) return switchToConfiguration(raft, members);
  raft.membersBeforeSnapshot = members;
  return confStateOf(members.configuration);
}

/** Takes the place of the membership changes that the application has skipped by installing a snapshot. */
export function skipToConfiguration(raft: RaftState, confState: ConfState): void {
  const { configuration } = raft.membersBeforeSnapshot ?? raft.tracker.members;
  if (areConfStatesEquivalent(confState, confStateOf(configuration))) return;
  assert(raft.role === "follower", "a member does not campaign while a committed membership change is unapplied");
  const members = restoreMembers(confState, raft.tracker.newMemberOptions(raft.log.lastIndex));
  if (raft.membersBeforeSnapshot === undefined) switchToConfiguration(raft, members);
  else raft.membersBeforeSnapshot = members;
}

/** Activates a configuration, and updates this member's role and replication to match. */
export function switchToConfiguration(raft: RaftState, members: Members): ConfState {
  raft.tracker.setMembers(members);
  const { confState } = raft.tracker;
  const ownProgress = raft.tracker.get(raft.id);
  raft.isLearner = ownProgress?.isLearner === true;
  if (raft.role !== "leader") return confState;
  if (ownProgress === undefined || ownProgress.isLearner) {
    if (raft.config.stepDownOnRemoval) becomeFollower(raft, raft.term, NO_NODE);
    return confState;
  }
  if (confState.voters.length > 0) updateLeaderAfterSwitch(raft);
  return confState;
}

/**
 * Commits any entries that the new quorum allows, and probes new members without waiting for the next heartbeat. Aborts
 * a leadership transfer whose target is not a voter in the new configuration.
 */
function updateLeaderAfterSwitch(raft: RaftState): void {
  if (commitByQuorum(raft)) {
    broadcastAppend(raft);
  } else {
    for (const id of raft.tracker.ids) if (id !== raft.id) sendAppend(raft, id, { evenIfEmpty: false });
  }
  if (raft.leadTransferee !== NO_NODE && !raft.tracker.isVoter(raft.leadTransferee)) abortTransfer(raft);
}
