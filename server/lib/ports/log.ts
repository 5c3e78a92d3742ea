import type { ClusterId, Index, NodeId, Term } from "../base/ids.ts";
import type { ImpairmentCause } from "../base/impairment-cause.ts";
import type { TermHistory } from "../base/term-history.ts";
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

/** Whether Raft accepted a proposal. A "dropped" proposal is in no member's log and may be submitted again. */
export type ProposalResult = "accepted" | "dropped";

/** A summary of the log's Raft state. */
export interface LogStatus {
  readonly leader: NodeId;
  readonly term: Term;
  readonly commit: Index;
  /** On the leader, the highest index that any member may have committed. Its entry may also never commit. */
  readonly possibleCommit: Index;
}

/** The progress and connectivity of one member, which may be this one. */
export interface MemberProgress {
  /**
   * The index of the last entry that the member is known to have. Only the leader tracks this index. On other members
   * it is 0.
   */
  readonly match: Index;
  /** The monotonic time since which the member has been continuously connected; undefined if it is not connected. */
  readonly activeSinceMs: number | undefined;
  /**
   * Whether any message has arrived from the member since the last process pause, such as a long garbage collection.
   */
  readonly isSeenSincePause: boolean;
}

/** The progress and connectivity of all members at one moment. */
export interface ClusterProgress {
  /** Whether a quorum has confirmed the leader since an election or a long pause. If not, `members` may be stale. */
  readonly isLeaderConfirmed: boolean;
  readonly members: ReadonlyMap<NodeId, MemberProgress>;
}

/** The log position up to which the store is flushed to disk. Earlier entries are needed only for lagging followers. */
export interface StoredPosition {
  readonly index: Index;
  readonly confState: ConfState;
}

/**
 * The interface through which the state machine uses the Raft log, including its WAL and its peers. The log never waits
 * for the state machine.
 */
export interface Log {
  readonly status: LogStatus;
  /** The last entry of this member's log, which may not be committed. */
  readonly lastEntry: { readonly index: Index; readonly term: Term };
  /**
   * Signals that proposals are queued. The log takes them from `LogClient.proposals` at the end of this event-loop
   * iteration.
   */
  wake(): void;
  /**
   * Requests the index that must be applied before a read is linearizable. The result arrives through
   * `LogClient.onReadState`, possibly during the call. Call it only from a separate event-loop callback.
   */
  readIndex(context: Uint8Array): void;
  /** Like `readIndex`, for a caller that only needs a quorum's confirmation of the leader, and ignores the index. */
  confirmLeader(context: Uint8Array): void;
  /**
   * Proposes a configuration change. The result is "dropped" if the change cannot be proposed now, for example because
   * there is no leader or no connection to the leader.
   */
  proposeConfChange(change: ConfChange | ConfChangeV2): Promise<ProposalResult>;
  /**
   * Activates a committed configuration change. `effective` is the change as the state machine accepted it. Call this
   * before reporting the entry as applied.
   */
  applyConfChange(effective: ConfChange | ConfChangeV2): void;
  /** Transfers leadership to a member. A follower forwards the request to the leader. */
  transferLeader(to: NodeId): void;
  /**
   * Signals that a proposal was abandoned. If the leader does not respond to proposals, the connection to it is
   * closed, because the proposal may still be buffered in it.
   */
  withdrawProposals(): void;
  clusterProgress(): Promise<ClusterProgress>;
  /** Checks whether a peer was an etcd server when it last connected. */
  isEtcd(id: NodeId): boolean;
  addMember(member: PeerAddress): void;
  updateMember(member: PeerAddress): void;
  removeMember(id: NodeId): void;
  /**
   * Resolves once the WAL has synced the entries that `LogClient.onCommitted` has delivered so far. Until then, their
   * effects must not reach the disk. Returns undefined if they are synced already.
   */
  syncCommitted(): Promise<void> | undefined;
  /** Tracks I/O of the store for which applying waits, so that a stalled store counts as an impairment. */
  watchStore<T>(operation: Promise<T>): Promise<T>;
  /** Compacts the log, given that the store holds everything up to this position. Resolves when compaction is done. */
  compact(stored: StoredPosition): Promise<void>;
  /** Like `compact`, but only drops from memory what every member has, except for the last `keptBytes` of that. */
  trim(stored: StoredPosition, keptBytes: number): void;
  /**
   * Reads the entries that follow both `after` and the last compaction, in order. Returns up to `maxBytes`, but at
   * least one entry. Returns an empty list at the end of the log.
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
  /**
   * Set if the entries include a joint change, which must not be applied before this resolves. The WAL has then synced
   * the commit index, so the way back to etcd can apply every joint change that the member has applied.
   */
  readonly commitSynced?: Promise<void> | undefined;
  readonly done: () => void;
}

/** A snapshot of this member's state, for a follower that is too far behind. */
export interface OfferedSnapshot extends SnapshotBody, Snapshot {
  readonly terms: TermHistory;
}

/** The position of a snapshot from the leader, and the history up to it. etcd sends no history. */
export interface ReceivedSnapshot extends SnapshotMetadata {
  readonly terms?: TermHistory | undefined;
}

/** The durable finding of a standby's member that it holds entries which its primary has lost. */
export interface Divergence {
  readonly isFound: boolean;
  record(commit: Index): void;
  clear(): void;
}

/** What the log needs from the state machine to protect a standby and its cluster. */
export interface StandbyClient {
  readonly divergence: Divergence;
  /** Checks whether this member belongs to the standby, and has no vote. */
  isStandby(): boolean;
  appliedTerms(): TermHistory;
  /** Checks whether a member must not run etcd, because it may get the changes of a standby. */
  mustRunKvorum(id: NodeId): boolean;
}

/** A batch of proposals for Raft. The log must call `settle` exactly once with the result. */
export interface ProposalBatch {
  /** The entries' data, in order. */
  readonly data: readonly Uint8Array[];
  /** If Raft has accepted the batch, each of its entries has the given term or does not exist in any log. */
  readonly settle: (result: ProposalResult, term: Term) => void;
}

/** The queue of proposals that are waiting for the log to accept them. */
export interface ProposalSource {
  readonly hasQueued: boolean;
  /**
   * Removes the next proposals that have not been abandoned from the queue, up to a size limit. Returns undefined if
   * there are none.
   */
  nextBatch(): ProposalBatch | undefined;
}

/** The interface through which the log uses the state machine. */
export interface LogClient extends StandbyClient {
  readonly proposals: ProposalSource;
  /** Checks whether a follower may commit an entry with this data, and respond to its client, before the leader does. */
  readonly mayCommitEarly: (data: Uint8Array) => boolean;
  /** Delivers committed entries to apply, in log order. The WAL may not hold them yet (see `Log.syncCommitted`). */
  onCommitted(batch: ApplyBatch): void;
  /** Delivers the result of `readIndex`. `index` covers every entry that was committed when the request was made. */
  onReadState(context: Uint8Array, index: Index): void;
  /** Called on every tick of Raft. */
  onTick(): void;
  /** Called when this member's impairment changes. `lastedMs` is the time since the fault began. */
  onImpairment(cause: ImpairmentCause | undefined, lastedMs: number, movesStreams: boolean): void;
  readonly snapshots: SnapshotClient;
  /** Returns the index of the entry that cannot be applied, because it needs a record that no peer has sent. */
  blockedAt(): Index | undefined;
  /** The handlers for peer requests that need the replicated state. */
  readonly requestHandlers: PeerRequestHandlers;
  readonly removal: RemovalListener;
}

/** The state machine's side of a snapshot transfer. */
export interface SnapshotClient {
  /**
   * Takes a snapshot of the current state. Returns undefined if the snapshot is not needed anymore or could not be read
   * completely.
   */
  offerSnapshot(isStillNeeded: () => boolean, to: NodeId): Promise<OfferedSnapshot | undefined>;
  /** Saves the leader's snapshot to disk as a second store beside the current one, and resolves with its name. */
  receiveSnapshot(
    metadata: ReceivedSnapshot,
    body: AsyncIterable<Uint8Array>,
    onProgress?: () => void,
  ): Promise<string>;
  /**
   * Called when Raft has accepted a received snapshot, which will be installed next. If Raft rejects the snapshot,
   * `dropSnapshot` is called instead.
   */
  keepSnapshot(index: Index, store: string): void;
  dropSnapshot(store: string): Promise<void>;
  /**
   * Replaces this member's state with the received store, unless the state has reached the snapshot's index. Calls
   * `onReplaced` before it applies a later entry.
   */
  installSnapshot(snapshot: Snapshot, onReplaced?: () => void): Promise<void>;
}

/** Receives the findings of the safeguards that may end this member. */
export interface RemovalListener {
  /** Called when these peers' reports show that the cluster has removed this member. */
  onRemoved(reporters: readonly NodeId[]): void;
  /**
   * Called when peers report this member as removed, and the report is unconfirmed or has proved wrong. The dispute
   * must be saved for the next start, in place of the previous one, because the power may fail at any moment.
   */
  onRemovalDisputed(dispute: RemovalDispute): void;
  /**
   * Called when a peer has a different data origin, which means that its log began with different data. `isOutvoted` is
   * true if so many voters have a different origin that the remaining voters are not a majority.
   */
  onOriginMismatch(isOutvoted: boolean): void;
  /**
   * Called when these peers report that their cluster has continued without this member, and that they recorded a
   * different log ID for it (see `LogStart.logId`).
   */
  onSuperseded(reporters: readonly NodeId[]): void;
}

/** The state to persist about peers that report this member as removed. */
export interface RemovalDispute {
  /** The peers that reported the removal before this process had a leader. It is empty once there is a leader. */
  readonly unconfirmed: readonly NodeId[];
  /**
   * The peers whose report proved wrong, because the cluster continued to work with this member. Their later reports
   * are ignored.
   */
  readonly refuted: readonly NodeId[];
}

/** A report that the cluster had continued without this member, which the member received before it restarted. */
export interface PastRemoval {
  /** The peers that made the report. Empty if the marker file that stores the report is damaged. */
  readonly reporters: readonly NodeId[];
  /** Advice for the administrator, in case those peers do not return. */
  readonly advice: string;
}

/** The part of a member's configuration that the log reads. */
export interface LogSettings {
  readonly tickMs: number;
  readonly electionTicks: number;
  readonly preVote: boolean;
  /** Whether the feature gate FastElection is enabled. */
  readonly hasFastElection: boolean;
  /** Whether the feature gate ApplyBeforeSync is enabled. */
  readonly appliesBeforeSync: boolean;
  /** Whether the feature gate EarlyCommit is enabled. */
  readonly hasEarlyCommit: boolean;
  /** Whether the feature gate ClientRedirect is enabled. */
  readonly redirectsClients: boolean;
  /** The time after a start within which every running peer will have dialed this member. */
  readonly peerDialWindowMs: number;
}

/** The settings and recovered state that a log starts with. */
export interface LogStart extends LogSettings {
  readonly selfId: NodeId;
  readonly clusterId: ClusterId;
  /** The maximum number of entries, and of bytes, that a compaction keeps in memory for slow followers. */
  readonly catchUpEntries: number;
  readonly catchUpBytes: number;
  readonly requestTimeoutMs: number;
  readonly recovered: RecoveredLog;
  /**
   * Identifies the data that the log began with. Peers compare this value to detect members that started from different
   * data.
   */
  readonly dataOrigin: string | undefined;
  /**
   * A random ID that is chosen when the log is first started. Peers record it to detect a member that returns with a
   * different disk.
   */
  readonly logId: bigint;
  /** Whether this is the member's first start. */
  readonly isFirstStart: boolean;
  /** A removal report from before this start. Undefined if there was none, or if it has been resolved. */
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
  /** The snapshot after which the log begins. The store holds everything up to this snapshot. */
  readonly snapshot: SnapshotMetadata | undefined;
  readonly entries: readonly Entry[];
  readonly hardState: HardState;
  /** The store holds every entry up to this index. */
  readonly appliedIndex: Index;
  /** The Raft configuration at `appliedIndex`, as saved in the store. */
  readonly confState: ConfState | undefined;
}
