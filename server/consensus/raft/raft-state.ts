import { NO_NODE } from "../../lib/base/ids.ts";
import type { Index, NodeId, Term } from "../../lib/base/ids.ts";
import type { Message } from "../../lib/proto/raft-message.ts";
import type { Members } from "./conf-changer.ts";
import { Log } from "./log.ts";
import { ProgressTracker } from "./progress-tracker.ts";
import type { RaftConfig } from "./raft-config.ts";
import { ReadQueue } from "./read-queue.ts";
import type { PendingRead, ReadState } from "./read-queue.ts";
import type { Role } from "./status.ts";

/**
 * The complete Raft state of one member, owned by a RawNode. The modules in this folder are functions that mutate it,
 * so that each role and each part of the protocol has its own file.
 */
export interface RaftState {
  readonly id: NodeId;
  readonly config: RaftConfig;
  readonly log: Log;
  readonly tracker: ProgressTracker;
  /**
   * The application's configuration while a received snapshot is waiting to be applied. The tracker already has the
   * snapshot's configuration, and changes that precede the snapshot must not modify it.
   */
  membersBeforeSnapshot: Members | undefined;
  role: Role;
  term: Term;
  vote: NodeId;
  leader: NodeId;
  /** The leader whose process seems to be gone, until its lease would have expired. Otherwise NO_NODE. */
  goneLeader: NodeId;
  /** The highest commit index that this term's leader has sent to this follower in an append or an announcement. */
  leaderCommit: Index;
  /**
   * The last entry of the current term whose write this process has seen complete. Entries that were recovered from disk
   * do not count, because a torn write may have stored them without the term that protects them from an older leader.
   */
  syncedInTerm: Index;
  /** The index that the leader must commit before it announces further entries. */
  leaderFirstIndex: Index;
  /** Whether the leader has synced uncommitted entries since the last Ready. */
  isAnnouncementDue: boolean;
  isLearner: boolean;
  /** Ticks since the last election timeout or, on a follower, since the last message from the leader. */
  electionElapsed: number;
  heartbeatElapsed: number;
  /** The randomized election timeout. It is chosen when it is first needed in a term. */
  randomizedElectionTicks: number | undefined;
  leadTransferee: NodeId;
  /**
   * The index that must be applied before another membership change is proposed, so that at most one is in progress.
   */
  pendingConfIndex: Index;
  /**
   * The payload size of the entries that the leader has appended but not yet applied. It is an estimate that is never
   * too high.
   */
  uncommittedSize: number;
  reads: ReadQueue;
  /** Reads that arrived before the leader had committed an entry of its term. */
  earlyReads: Message[];
  /** Confirmed reads whose index is announced but not yet committed. */
  heldReads: PendingRead[];
  readStates: ReadState[];
  /** Messages that may be sent immediately. */
  messages: Message[];
  /**
   * Votes and acknowledgments, which must wait until all currently unstable state is on disk. Some are addressed to
   * this member.
   */
  messagesAfterAppend: Message[];
}

/** Creates the state of a follower from its log, with no term, leader or members yet. */
export function newRaftState(config: RaftConfig): RaftState {
  return {
    id: config.id,
    config,
    log: new Log(config.storage, config.maxCommittedSizePerReady, config.maxUnstableApplySize),
    tracker: new ProgressTracker(config),
    membersBeforeSnapshot: undefined,
    role: "follower",
    term: 0,
    vote: NO_NODE,
    leader: NO_NODE,
    goneLeader: NO_NODE,
    leaderCommit: 0,
    syncedInTerm: 0,
    leaderFirstIndex: 0,
    isAnnouncementDue: false,
    isLearner: false,
    electionElapsed: 0,
    heartbeatElapsed: 0,
    randomizedElectionTicks: undefined,
    leadTransferee: NO_NODE,
    pendingConfIndex: 0,
    uncommittedSize: 0,
    reads: new ReadQueue(),
    earlyReads: [],
    heldReads: [],
    readStates: [],
    messages: [],
    messagesAfterAppend: [],
  };
}
