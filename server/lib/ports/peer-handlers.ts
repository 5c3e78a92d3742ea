import type { ClusterId, Index, LeaseId, NodeId, Revision } from "../base/ids.ts";
import type { Message } from "../proto/raft-message.ts";
import type { LogComparison, LogHistory } from "./log-comparison.ts";
import type {
  BatchedRenewal,
  EntryOutcome,
  LeaseTimeToLive,
  PeerHashKv,
  PeerVersion,
  RecordRevision,
  RemoteMember,
} from "./network.ts";

/**
 * The reason why a peer's data is incompatible with this member's. Each log has a random ID, and members record each
 * other's log IDs to detect a replaced disk.
 *
 * - "origin": the two logs began with different data.
 * - "peer-lost-disk": the peer has lost the disk whose log ID this member recorded.
 * - "self-lost-disk": this member has lost the disk whose log ID the peer recorded.
 * - "superseded": like "self-lost-disk", and the peer's cluster works without this member.
 * - "rejoin-pending": this member has rejoined with an empty disk, and the peer has yet to record its new log ID.
 * - "diverged": the logs have different entries at one index, which Raft cannot repair.
 * - "duplicate-peer": a second process uses the peer's ID, besides the one at the peer's URLs.
 * - "duplicate-self": this process uses the ID of another running process.
 */
export type DataMismatch =
  | "origin"
  | "peer-lost-disk"
  | "self-lost-disk"
  | "superseded"
  | "rejoin-pending"
  | "diverged"
  | "duplicate-peer"
  | "duplicate-self";

/** A peer that is waiting for a response. */
export interface PeerCaller {
  readonly isCancelled: boolean;
}

/** Handlers for peer requests that need the replicated state. They reject with a DomainError if a request fails. */
export interface PeerRequestHandlers {
  members(): Promise<readonly RemoteMember[]>;
  version(): Promise<PeerVersion>;
  downgradeEnabled(): Promise<boolean>;
  renewLease(id: LeaseId, context: PeerCaller): Promise<number>;
  renewLeases(ids: readonly LeaseId[], context: PeerCaller): Promise<readonly BatchedRenewal[]>;
  leaseTimeToLive(id: LeaseId, keys: boolean): Promise<LeaseTimeToLive>;
  promote(id: NodeId, context: PeerCaller): Promise<readonly RemoteMember[]>;
  hashKv(revision: Revision): Promise<PeerHashKv>;
  entryOutcome(index: Index): Promise<EntryOutcome>;
  /** Resolves with undefined if this member has no readable copy of the record. */
  record(revision: RecordRevision): Promise<Uint8Array | undefined>;
}

/** Handlers for everything that arrives on the peer port, and for events of the transport. */
export interface PeerHandlers extends PeerRequestHandlers {
  readonly selfId: NodeId;
  readonly clusterId: ClusterId;
  readonly comparison: LogComparison;
  history(): LogHistory;
  /** Checks whether this member belongs to the standby. */
  isStandby(): boolean;
  /** Called before the first message from each process of a peer. */
  onPeerProcess(id: NodeId): void;
  /**
   * Checks whether this process was paused, for example by a long garbage collection. Call it before deciding that a
   * peer has timed out.
   */
  checkForPause(): void;
  onMessage(message: Message): void;
  /**
   * Receives the body of a MsgSnap, and resolves once the message has been passed to Raft. `onProgress` is called
   * repeatedly while the snapshot is imported.
   */
  onSnapshot(message: Message, body: AsyncIterable<Uint8Array>, onProgress?: () => void): Promise<void>;
  /**
   * Checks whether the transfer of the `incoming` snapshot should continue, although a second transfer (`offered`) has
   * started.
   */
  isSnapshotStillUseful(incoming: Message, offered: Message): boolean;
  onUnreachable(id: NodeId): void;
  onSnapshotSent(id: NodeId, isDelivered: boolean): void;
  /** Called when a peer reports that this member was removed from the cluster. */
  onRemoved(reporter: NodeId): void;
  /** Called when a peer's data is incompatible with this member's, so that they must not exchange messages. */
  onDataMismatch(peer: NodeId, mismatch: DataMismatch): void;
  /** Called when a member has rejoined with an empty disk. The cluster does not need the data that it lost. */
  onRejoined(peer: NodeId): void;
  /** Called when a peer has opened its stream, and can therefore receive this member's messages. */
  onPeerConnected(id: NodeId): void;
  /** Called when a peer has disconnected, which may mean that it has abandoned its proposals. */
  onPeerDisconnected(id: NodeId): void;
  /**
   * Called when a peer's streams have closed, and its port has then refused a connection. Its process has exited, unless
   * a firewall has refused the connection.
   */
  onPeerGone(id: NodeId): void;
  /** Checks whether this member currently has a leader. */
  hasLeader(): boolean;
  isKnown(id: NodeId): boolean;
  isRemoved(id: NodeId): boolean;
}

/** The events that the channels to a peer report. */
export type PeerEvents = Pick<
  PeerHandlers,
  "onRemoved" | "onDataMismatch" | "onPeerGone" | "onPeerDisconnected" | "onSnapshotSent"
>;
