import type { ClusterId, Index, LeaseId, NodeId, Revision } from "../base/ids.ts";
import type { Message } from "../proto/raft-message.ts";
import type { LogComparison } from "./log-comparison.ts";
import type { EntryOutcome, LeaseTimeToLive, PeerHashKv, PeerVersion, RemoteMember } from "./network.ts";

/**
 * How a peer's data are others than this member's:
 * "origin": their logs began after different data;
 * "peer-lost-disk": the peer has lost the disk that this member knew it with;
 * "self-lost-disk": this member has lost the one that the peer knew;
 * "superseded": so it has, and the peer's cluster works without it;
 * "rejoin-pending": this member has joined again with an empty disk, and the peer is to hear that first;
 * "diverged": their logs have different entries under one index, which raft cannot mend;
 * "duplicate-peer": a second process calls as the peer, beside the one at its URLs;
 * "duplicate-self": this process is such a second one.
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

/** A peer that waits for an answer. */
export interface PeerCaller {
  readonly isCancelled: boolean;
}

/** What peers ask the replicated state. Answers that are no success are DomainErrors. */
export interface PeerRequestHandlers {
  members(): Promise<readonly RemoteMember[]>;
  version(): Promise<PeerVersion>;
  downgradeEnabled(): Promise<boolean>;
  renewLease(id: LeaseId, context: PeerCaller): Promise<number>;
  leaseTimeToLive(id: LeaseId, keys: boolean): Promise<LeaseTimeToLive>;
  promote(id: NodeId, context: PeerCaller): Promise<readonly RemoteMember[]>;
  hashKv(revision: Revision): Promise<PeerHashKv>;
  entryOutcome(index: Index): Promise<EntryOutcome>;
}

/** What a member does with that which arrives on its peer port. */
export interface PeerHandlers extends PeerRequestHandlers {
  readonly selfId: NodeId;
  readonly clusterId: ClusterId;
  readonly comparison: LogComparison;
  /** To be called before it is judged who has been silent for too long: the process may have stood still. */
  checkForPause(): void;
  onMessage(message: Message): void;
  /** Takes the database of a MsgSnap; resolves once raft has taken the message. The import calls `onProgress`. */
  onSnapshot(message: Message, body: AsyncIterable<Uint8Array>, onProgress?: () => void): Promise<void>;
  /** Whether a snapshot that is coming in is to be awaited although another one is offered. */
  isSnapshotStillUseful(incoming: Message, offered: Message): boolean;
  onUnreachable(id: NodeId): void;
  onSnapshotSent(id: NodeId, isDelivered: boolean): void;
  /** A peer says that this member was removed from the cluster. */
  onRemoved(reporter: NodeId): void;
  /** A peer and this member must not hear each other. */
  onDataMismatch(peer: NodeId, mismatch: DataMismatch): void;
  /** A member has joined again with an empty disk, which its cluster can do without. */
  onRejoined(peer: NodeId): void;
  /** A peer has opened its stream: it hears this member from now on. */
  onPeerConnected(id: NodeId): void;
  /** A peer has hung up, which may mean that what it proposed is wanted no more. */
  onPeerDisconnected(id: NodeId): void;
  /** Whether there is a leader. */
  hasLeader(): boolean;
  isKnown(id: NodeId): boolean;
  isRemoved(id: NodeId): boolean;
}
