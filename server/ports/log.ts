import type { ClusterId, Index, NodeId, Term } from "../base/ids.ts";
import type {
  ConfChange,
  ConfChangeV2,
  ConfState,
  Entry,
  HardState,
  Snapshot,
  SnapshotMetadata,
} from "../proto/raft-message.ts";
import type { PeerAddress, SnapshotBody } from "./network.ts";
import type { PeerRequestHandlers } from "./peer-handlers.ts";

/** Whether Raft took a proposal. A "dropped" proposal is in no member's log and may be offered again. */
export type ProposalResult = "accepted" | "dropped";

/** A summary of the log's Raft state. */
export interface LogStatus {
  readonly leader: NodeId;
  readonly term: Term;
  readonly commit: Index;
}

/** The progress and connectivity of one member, which may be this one. */
export interface MemberProgress {
  /** The last entry that the member is known to have. Only the leader tracks it, and on other members it is 0. */
  readonly match: Index;
  /** The monotonic time since which the member has been continuously connected; undefined if it is not connected. */
  readonly activeSinceMs: number | undefined;
  /** Whether any message has arrived from the member since this process last paused. */
  readonly isSeenSincePause: boolean;
}

/** The progress and connectivity of all members at one moment. */
export interface ClusterProgress {
  /** Whether a quorum has confirmed the leader since this process last paused. If not, `members` may be stale. */
  readonly isLeaderConfirmed: boolean;
  readonly members: ReadonlyMap<NodeId, MemberProgress>;
}

/** The position up to which the store is flushed. Only followers still need the entries before it. */
export interface StoredPosition {
  readonly index: Index;
  readonly confState: ConfState;
}

/** The Raft log, with its WAL and its peers, as the state machine's side uses it. The log never waits for that side. */
export interface Log {
  readonly status: LogStatus;
  /** Signals that proposals are queued. The log takes them from `LogClient.proposals` when this iteration ends. */
  wake(): void;
  /** Requests the index that must be applied before a read is linearizable. `LogClient.onReadState` delivers it. */
  readIndex(context: Uint8Array): void;
  /** Proposes a configuration change. It is also dropped if there is no leader or no connection to the leader. */
  proposeConfChange(change: ConfChange | ConfChangeV2): Promise<ProposalResult>;
  /**
   * Activates a committed change in the form that the state machine accepted. Call it before the entry counts as
   * applied.
   */
  applyConfChange(effective: ConfChange | ConfChangeV2): void;
  /** Transfers leadership to a member. A follower forwards the request to the leader. */
  transferLeader(to: NodeId): void;
  /**
   * Signals that a proposal was abandoned. If the leader is silent, the connection that may still carry it is closed.
   */
  withdrawProposals(): void;
  clusterProgress(): Promise<ClusterProgress>;
  addMember(member: PeerAddress): void;
  updateMember(member: PeerAddress): void;
  removeMember(id: NodeId): void;
  /** Compacts the log, given that the store holds everything up to this position. Resolves when compaction is done. */
  compact(stored: StoredPosition): Promise<void>;
  /**
   * Reads the entries that follow both `after` and the last compaction, in order, up to `maxBytes` but at least one.
   * Returns none at the end of the log.
   */
  read(after: Index, maxBytes: number): Promise<readonly Entry[]>;
  /** Stops sending and receiving. Resolves once the pending writes are done. */
  stop(): Promise<void>;
  /** Closes the WAL. Call it after `stop`, when no more compactions will follow. */
  close(): Promise<void>;
}

/** Committed entries to apply, and the callback to call once they are applied. */
export interface ApplyBatch {
  readonly entries: readonly Entry[];
  readonly done: () => void;
}

/** A snapshot of this member's state, for a follower that is too far behind. */
export interface OfferedSnapshot extends SnapshotBody, Snapshot {}

/** A batch of proposals for Raft. The log must call `settle` exactly once with the result. */
export interface ProposalBatch {
  /** The entries' data, in order. */
  readonly data: readonly Uint8Array[];
  readonly settle: (result: ProposalResult) => void;
}

/** The queue of proposals that are waiting for the log to accept them. */
export interface ProposalSource {
  readonly hasQueued: boolean;
  /** Takes the next proposals that are still wanted, up to a size limit; undefined if there are none. */
  nextBatch(): ProposalBatch | undefined;
}

/** The state machine's side, as the log uses it. */
export interface LogClient {
  readonly proposals: ProposalSource;
  /** Delivers committed entries to apply, in log order. */
  onCommitted(batch: ApplyBatch): void;
  /** The result of `readIndex`: `index` covers every entry that was committed when the request was made. */
  onReadState(context: Uint8Array, index: Index): void;
  /** Called when the leader changes or is lost, or when this member's role changes. */
  onLeader(leader: NodeId, isLeader: boolean): void;
  /** Takes a snapshot of the current state; undefined if it is no longer wanted or could not be read completely. */
  offerSnapshot(isStillNeeded: () => boolean): Promise<OfferedSnapshot | undefined>;
  /** Saves the leader's snapshot to disk as a second store beside the current one, and resolves with its name. */
  receiveSnapshot(
    metadata: SnapshotMetadata,
    body: AsyncIterable<Uint8Array>,
    onProgress?: () => void,
  ): Promise<string>;
  /** Raft has accepted a received store and will have it installed. If Raft rejects it, `dropSnapshot` is called. */
  keepSnapshot(index: Index, store: string): void;
  dropSnapshot(store: string): Promise<void>;
  /** Replaces this member's state with the received store, and resolves when that is done. */
  installSnapshot(snapshot: Snapshot): Promise<void>;
  /** The handlers for peer requests that need the replicated state. */
  readonly requestHandlers: PeerRequestHandlers;
  /** Called when these peers' reports show that the cluster has removed this member. */
  onRemoved(reporters: readonly NodeId[]): void;
  /** Called when peers report a removal that this member doubts or has refuted. It must be saved for the next start. */
  onRemovalDisputed(dispute: RemovalDispute): void;
  /**
   * Called when a peer has a different data origin, which means that its log began with different data. `isOutvoted`
   * means that the voters not known to differ are not a majority.
   */
  onOriginMismatch(isOutvoted: boolean): void;
  /**
   * Called when these peers report that they knew this member with another log ID, and that their cluster has continued
   * without it.
   */
  onSuperseded(reporters: readonly NodeId[]): void;
}

/** What must be persisted about peers that report this member as removed. */
export interface RemovalDispute {
  /** The peers that reported the removal before this process had a leader. It is empty once there is a leader. */
  readonly unconfirmed: readonly NodeId[];
  /**
   * The peers whose report was wrong, because the cluster has worked with this member since. They are not counted
   * again.
   */
  readonly refuted: readonly NodeId[];
}

/** A report, made to an earlier process of this member, that the cluster had continued without it. */
export interface PastRemoval {
  /** The peers that reported it; empty if the marker file is damaged. */
  readonly reporters: readonly NodeId[];
  /** What an administrator can do if those peers do not return. */
  readonly advice: string;
}

/** The settings and recovered state that a log starts with. */
export interface LogStart {
  readonly selfId: NodeId;
  readonly clusterId: ClusterId;
  readonly tickMs: number;
  readonly electionTicks: number;
  readonly preVote: boolean;
  /** The time after a start within which every running peer will have dialed this member. */
  readonly peerDialWindowMs: number;
  /** The most entries, and bytes, that are kept in memory for slow followers. */
  readonly catchUpEntries: number;
  readonly catchUpBytes: number;
  readonly requestTimeoutMs: number;
  readonly recovered: RecoveredLog;
  /**
   * Identifies the data that the log began with. Peers compare it, and also `logId`, a random ID from the log's first
   * start.
   */
  readonly dataOrigin: string | undefined;
  /**
   * A random ID that is chosen when the log is first started. Peers record it to detect a member that returns with a
   * different disk.
   */
  readonly logId: bigint;
  /** Whether this is the member's first start. */
  readonly isFirstStart: boolean;
  /** Undefined if no removal was reported, or the report is settled. */
  readonly pastRemoval: PastRemoval | undefined;
  /** The peers that have wrongly reported this member as removed before. */
  readonly refutedReporters: readonly NodeId[];
  /** The members according to the state machine. */
  readonly members: readonly PeerAddress[];
  readonly removedIds: readonly NodeId[];
  /** The initial peers, which are used until the membership is known from the log. */
  readonly initialPeers: readonly PeerAddress[];
}

/** The log as it was recovered from disk at startup. */
export interface RecoveredLog {
  /** Where the log begins. The store holds everything up to this snapshot. */
  readonly snapshot: SnapshotMetadata | undefined;
  readonly entries: readonly Entry[];
  readonly hardState: HardState;
  /** The store holds every entry up to this index. */
  readonly appliedIndex: Index;
  /** The Raft configuration at `appliedIndex`, as saved in the store. */
  readonly confState: ConfState | undefined;
}
