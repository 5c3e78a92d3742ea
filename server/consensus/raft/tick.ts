import { NO_NODE } from "../../lib/base/ids.ts";
import { MessageType } from "../../lib/proto/raft-message.ts";
import { leaveJointIfDue } from "./applied.ts";
import { isPromotable } from "./election.ts";
import { makeMessage } from "./make-message.ts";
import type { RaftState } from "./raft-state.ts";
import { abortTransfer } from "./roles.ts";
import { step } from "./step.ts";

/**
 * Advances the clock by one tick. It drives heartbeats and quorum checks on the leader, and the election timeout on
 * other members.
 */
export function tick(raft: RaftState): void {
  if (raft.role === "leader") tickHeartbeat(raft);
  else tickElection(raft);
}

/**
 * The number of ticks that a member gets after a process pause to read the leader's heartbeats or the followers'
 * responses.
 */
const GRACE_TICKS = 3;

/**
 * Delays the election timeout after a process pause. Heartbeats or their responses may be waiting unread in the
 * sockets. The member must not campaign or step down before it has had time to read them.
 */
export function resumeAfterPause(raft: RaftState): void {
  const maxElapsed = Math.max(0, raft.config.electionTicks - GRACE_TICKS);
  raft.electionElapsed = Math.min(raft.electionElapsed, maxElapsed);
}

function tickElection(raft: RaftState): void {
  raft.electionElapsed++;
  if (raft.electionElapsed >= raft.config.electionTicks) raft.goneLeader = NO_NODE;
  if (!isPromotable(raft) || !isElectionDue(raft)) return;
  raft.electionElapsed = 0;
  stepLocally(raft, MessageType.Hup);
}

/** Checks whether the election timeout has passed. It is randomized to avoid repeated split votes (Raft thesis 3.4). */
function isElectionDue(raft: RaftState): boolean {
  const { electionTicks, random } = raft.config;
  if (raft.electionElapsed < electionTicks) return false;
  raft.randomizedElectionTicks ??= electionTicks + random.below(electionTicks);
  return raft.electionElapsed >= raft.randomizedElectionTicks;
}

function tickHeartbeat(raft: RaftState): void {
  raft.heartbeatElapsed++;
  raft.electionElapsed++;
  if (raft.electionElapsed >= raft.config.electionTicks) {
    raft.electionElapsed = 0;
    if (raft.config.checkQuorum) stepLocally(raft, MessageType.CheckQuorum);
    // A transfer that takes a whole election timeout has failed, so the leader resumes normal operation.
    if (raft.leadTransferee !== NO_NODE) {
      abortTransfer(raft);
      leaveJointIfDue(raft);
    }
  }
  if (!isLeader(raft) || raft.heartbeatElapsed < raft.config.heartbeatTicks) return;
  raft.heartbeatElapsed = 0;
  stepLocally(raft, MessageType.Beat);
}

/** Checks the role again, because the quorum check may have made the leader step down. */
function isLeader(raft: RaftState): boolean {
  return raft.role === "leader";
}

function stepLocally(raft: RaftState, type: MessageType): void {
  step(raft, makeMessage({ type, to: NO_NODE, from: raft.id }));
}
