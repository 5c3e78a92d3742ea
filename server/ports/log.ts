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
import type { PeerQuestions } from "./peer-handlers.ts";

/** "dropped": nothing of it is in any log, and it may be offered again. */
export type ProposalResult = "accepted" | "dropped";

/** Where the log stands, at a glance. */
export interface LogStatus {
  readonly leader: NodeId;
  readonly term: Term;
  readonly commit: Index;
}

/** What is known of one member, this one included. */
export interface MemberStanding {
  /** The last entry that it is known to have. Only a leader knows; elsewhere it is 0. */
  readonly match: Index;
  /** Since when (monotonic ms) messages have come in from it without a break; undefined: not connected. */
  readonly activeSinceMs: number | undefined;
  /** Whether anything has come from it since this member last stood still. */
  readonly isHeard: boolean;
}

/** What the log's side knows of the members at a moment. */
export interface Standings {
  /** Whether the cluster has been heard since this member last stood still: until then the rest may be out of date. */
  readonly isCurrent: boolean;
  readonly members: ReadonlyMap<NodeId, MemberStanding>;
}

/** How far the store has come: the log before that is needed for followers only. */
export interface StoredPosition {
  readonly index: Index;
  readonly confState: ConfState;
}

/** The Raft log, with its WAL and its peers, as the replicated state sees it. The log never waits for the state. */
export interface Log {
  readonly status: LogStatus;
  /** Proposals wait: they are taken (`LogClient.proposals`) when this turn of the event loop ends. */
  wake(): void;
  /** Asks up to where the log has to be applied for a read to be linearizable; `LogClient.onReadState` answers. */
  readIndex(context: Uint8Array): void;
  /** Dropped also while there is no leader, or no way to it. */
  proposeConfChange(change: ConfChange | ConfChangeV2): Promise<ProposalResult>;
  /** The state's verdict on a committed change, in effect from now on; before the entry counts as applied. */
  applyConfChange(effective: ConfChange | ConfChangeV2): void;
  /** Hands leadership over, or asks the leader for it. */
  transferLeader(to: NodeId): void;
  /** Something that was proposed is wanted no more: it may still wait on its way to a leader that is silent. */
  takeBackProposals(): void;
  standings(): Promise<Standings>;
  addMember(member: PeerAddress): void;
  updateMember(member: PeerAddress): void;
  removeMember(id: NodeId): void;
  /** The store holds everything up to there: what is older may go. Resolves when it is gone. */
  shorten(stored: StoredPosition): Promise<void>;
  /** Entries after an index and after the last `shorten`, from the first on, as many as `maxBytes` hold but at least one; none at the end. */
  read(after: Index, maxBytes: number): Promise<readonly Entry[]>;
  /** Says and hears nothing more; resolves when what was to be written is. */
  stop(): Promise<void>;
  /** After `stop`: nothing will be shortened any more. */
  close(): Promise<void>;
}

/** Committed entries, and what to do once they are applied. */
export interface ApplyBatch {
  readonly entries: readonly Entry[];
  readonly done: () => void;
}

/** The database of this member, for a follower that is too far behind. */
export interface OfferedSnapshot extends SnapshotBody, Snapshot {}

/** Proposals on offer: whoever has taken them says what has become of them, once. */
export interface ProposalBatch {
  /** Entry data in order. */
  readonly data: readonly Uint8Array[];
  readonly settle: (result: ProposalResult) => void;
}

/** Proposals that wait for a log that takes them. */
export interface ProposalSource {
  readonly hasQueued: boolean;
  /** Those that are still wanted, up to a limit of bytes; undefined: there are none. */
  nextBatch(): ProposalBatch | undefined;
}

/** The side of the replicated state, as the log sees it. */
export interface LogClient {
  readonly proposals: ProposalSource;
  /** Entries to apply, in the log's order. */
  onCommitted(batch: ApplyBatch): void;
  /** Everything up to `index` was committed when the context was asked. */
  onReadState(context: Uint8Array, index: Index): void;
  /** Another leader, or none, or another role of this member. */
  onLeader(leader: NodeId, isLeader: boolean): void;
  /** The state as of now; undefined: it is not wanted any more, or could not be read to its end. */
  offerSnapshot(isWanted: () => boolean): Promise<OfferedSnapshot | undefined>;
  /** Brings a leader's database to the disk, as a store beside the present one; resolves with its name. */
  receiveSnapshot(metadata: SnapshotMetadata, body: AsyncIterable<Uint8Array>): Promise<string>;
  /** Raft will have a received store installed, or does not want it. */
  keepSnapshot(index: Index, store: string): void;
  dropSnapshot(store: string): Promise<void>;
  /** The received store becomes this member's state; resolves when it is in place. */
  installSnapshot(snapshot: Snapshot): Promise<void>;
  /** What peers ask that the log does not know. */
  readonly questions: PeerQuestions;
  /** The cluster has removed this member, as these peers say. */
  onRemoved(claimants: readonly NodeId[]): void;
  /** Peers say so, and this member does not believe it, or not yet: its next start has to know. */
  onRemovalDisputed(dispute: RemovalDispute): void;
  /** A peer's log began after other data; `isOutvoted`: those of whom that is not known are no majority. */
  onOtherData(isOutvoted: boolean): void;
  /** This member has lost the disk that its peers knew, and they go on without it, as these say. */
  onOutlived(by: readonly NodeId[]): void;
}

/** What is to be remembered of peers that take this member for a removed one. */
export interface RemovalDispute {
  /** They said it before this process had a leader, and there still is none. */
  readonly doubted: readonly NodeId[];
  /** The cluster has worked with this member, whatever they say: they do not count again. */
  readonly refuted: readonly NodeId[];
}

/** Others have said to an earlier process that the cluster had gone on without this member. */
export interface PastRemoval {
  /** Who said so; empty: somebody has damaged the mark. */
  readonly claimants: readonly NodeId[];
  /** What a person can do if they do not come back. */
  readonly advice: string;
}

/** The settings and recovered state that a log starts with. */
export interface LogStart {
  readonly selfId: NodeId;
  readonly clusterId: ClusterId;
  readonly tickMs: number;
  readonly electionTicks: number;
  readonly preVote: boolean;
  /** How long after a start each running member that misses this one has called. */
  readonly callersMs: number;
  /** Entries that are kept in memory for slow followers, and their bytes at most. */
  readonly catchUpEntries: number;
  readonly catchUpBytes: number;
  readonly requestTimeoutMs: number;
  readonly recovered: RecoveredLog;
  /** What the log began after, and a random number from its first start, for its peers to compare. */
  readonly dataOrigin: string | undefined;
  readonly log: bigint;
  /** This member has not been one before. */
  readonly isFresh: boolean;
  /** Undefined: it was not so, or is settled. */
  readonly pastRemoval: PastRemoval | undefined;
  /** Who has wrongly taken this member for a removed one before. */
  readonly refutedClaimants: readonly NodeId[];
  /** As the state has them. */
  readonly members: readonly PeerAddress[];
  readonly removedIds: readonly NodeId[];
  /** Whom to talk to until the log tells the members. */
  readonly founders: readonly PeerAddress[];
}

/** What a member finds of its log when it starts. */
export interface RecoveredLog {
  /** Where the log begins; everything up to there is in the store. */
  readonly snapshot: SnapshotMetadata | undefined;
  readonly entries: readonly Entry[];
  readonly hardState: HardState;
  /** The store holds everything up to here. */
  readonly appliedIndex: Index;
  /** The configuration at `appliedIndex`, which the store remembers. */
  readonly confState: ConfState | undefined;
}
