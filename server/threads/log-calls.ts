import type { Index, NodeId } from "../base/ids.ts";
import type { LogStatus, ProposalResult, RemovalDispute, Standings, StoredPosition } from "../ports/log.ts";
import type { LeaseTimeToLive, PeerAddress, PeerHashKv, PeerVersion, RemoteMember } from "../ports/network.ts";
import type { EntryOutcome } from "../ports/network.ts";
import type { ConfChange, ConfChangeV2, Snapshot, SnapshotMetadata } from "../proto/raft-message.ts";
import type { Lent } from "./link.ts";
import type { PackedBytes, PackedEntries } from "./packed.ts";

/** What either thread reads at any time: where the log stands, and how often the state has shown that it runs. */
export interface StatusBoard {
  read(): LogStatus;
  write(status: LogStatus): void;
  readonly beats: number;
  beat(): void;
}

/** Proposals on offer; `leaderNews`: how often the state's side had been told of a leader when it made them. */
export interface Offer {
  readonly proposals: PackedBytes;
  readonly leaderNews: number;
}

/** A work that one side does for the other, which may not want it any more. */
export interface Wanted {
  readonly task: number;
}

/** What the thread of the replicated state says to the thread of the log. */
export interface LogCalls {
  offer(offer: Offer): void;
  /** The oldest batch of committed entries has been applied. */
  applied(): void;
  readIndex(context: Uint8Array): void;
  proposeConfChange(change: ConfChange | ConfChangeV2): Promise<ProposalResult>;
  applyConfChange(effective: ConfChange | ConfChangeV2): void;
  transferLeader(to: NodeId): void;
  takeBackProposals(): void;
  standings(): Promise<Standings>;
  addMember(member: PeerAddress): void;
  updateMember(member: PeerAddress): void;
  removeMember(id: NodeId): void;
  shorten(stored: StoredPosition): Promise<void>;
  read(after: Index, maxBytes: number): Promise<PackedEntries>;
  stop(): Promise<void>;
  close(): Promise<void>;
}

/** A database on offer, whose bytes are lent. */
export interface LentSnapshot extends Lent, Snapshot {
  readonly sizeBytes: number;
}

/** What the thread of the log says to the thread of the replicated state. */
export interface StateCalls {
  /** What has become of the proposals on offer. */
  taken(result: ProposalResult): void;
  committed(entries: PackedEntries): void;
  readState(context: Uint8Array, index: Index): void;
  leader(leader: NodeId, isLeader: boolean): void;
  offerSnapshot(wanted: Wanted): Promise<LentSnapshot | undefined>;
  releaseSnapshot(snapshot: Lent): Promise<void>;
  receiveSnapshot(metadata: SnapshotMetadata, body: Lent): Promise<string>;
  keepSnapshot(index: Index, store: string): void;
  dropSnapshot(store: string): Promise<void>;
  installSnapshot(snapshot: Snapshot): Promise<void>;
  /** Somebody waits no more for a task. */
  unwanted(wanted: Wanted): void;
  removed(claimants: readonly NodeId[]): void;
  removalDisputed(dispute: RemovalDispute): void;
  otherData(isOutvoted: boolean): void;
  outlived(by: readonly NodeId[]): void;
  members(): Promise<readonly RemoteMember[]>;
  version(): Promise<PeerVersion>;
  downgradeEnabled(): Promise<boolean>;
  renewLease(id: bigint, wanted: Wanted): Promise<number>;
  leaseTimeToLive(id: bigint, keys: boolean): Promise<LeaseTimeToLive>;
  promote(id: NodeId, wanted: Wanted): Promise<readonly RemoteMember[]>;
  hashKv(revision: number): Promise<PeerHashKv>;
  entryOutcome(index: Index): Promise<EntryOutcome>;
}
