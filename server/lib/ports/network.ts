import type { ClusterId, Index, LeaseId, NodeId, Revision, Term } from "../base/ids.ts";
import type { Message } from "../proto/raft-message.ts";
import type { LogHistory } from "./log-comparison.ts";

/** A member's ID and the URLs at which its peers reach it. */
export interface PeerAddress {
  readonly id: NodeId;
  /** URLs with a scheme, a host and a port. They are tried in order. */
  readonly peerUrls: readonly string[];
}

/** The bbolt file that accompanies a MsgSnap. The file is opened again for each attempt to send it. */
export interface SnapshotBody {
  readonly sizeBytes: number;
  /**
   * Yields the file in chunks from its start. Each chunk is valid only until the next one is requested. The iterator
   * closes what it opened when it finishes or is abandoned.
   */
  read(): AsyncIterable<Uint8Array>;
  /** Releases the body. It is called once, after the last use. */
  release(): Promise<void>;
}

/**
 * Carries Raft messages between members. Any message may be lost. Messages to one peer stay in order while its streams
 * are up. A failure to send is reported through `PeerHandlers.onUnreachable`. No method blocks or throws.
 */
export interface Network {
  /** Sends the messages of one event-loop iteration. They must not include a MsgSnap or a message to this member. */
  send(messages: readonly Message[]): void;
  /** Streams a snapshot, and reports the result through `PeerHandlers.onSnapshotSent`. */
  sendSnapshot(message: Message, body: SnapshotBody): void;
  /**
   * Checks whether a message to the peer would be sent immediately. Proposals are sent only in that case. Until then
   * they stay in the proposal queue, so that they can be dropped when their deadline passes.
   */
  canSendNow(id: NodeId): boolean;
  /**
   * Signals that a proposal was abandoned after it had been sent. If a peer does not respond to proposals, the
   * connection to that peer is closed, because the proposal may still be buffered in it.
   */
  withdrawProposals(): void;
  /**
   * Signals that this process was paused, for example by a long garbage collection. The pause must not count toward any
   * peer's timeout.
   */
  afterPause(): void;
  addPeer(peer: PeerAddress): void;
  updatePeer(peer: PeerAddress): void;
  removePeer(id: NodeId): void;
  /**
   * Returns the monotonic time since which the peer has been continuously connected, or undefined if it is not
   * connected.
   */
  activeSinceMs(id: NodeId): number | undefined;
  /**
   * Checks whether anything has arrived from the peer since this process last paused. If not, the peer may have failed
   * unnoticed.
   */
  isSeenSincePause(id: NodeId): boolean;
  /** Returns the applied index that a Kvorum peer has last reported, also to an earlier process, or 0. */
  reportedIndex(id: NodeId): Index;
  /** Checks whether the peer has been identified as an etcd server. etcd reports no position, and reads no loss reports. */
  isEtcd(id: NodeId): boolean;
  /** Checks whether the peer has asked for announcements on its current connection. If not, `send` drops them. */
  acceptsAnnouncements(id: NodeId): boolean;
  /** Requests the history of the member that responds at the peer's URLs. Rejects if no member of this cluster does. */
  fetchHistory(id: NodeId): Promise<LogHistory>;
  close(): Promise<void>;
}

/** A member's response to a peer's request for the TTL of a lease. */
export interface LeaseTimeToLive {
  readonly id: LeaseId;
  /** The remaining TTL in seconds. */
  readonly ttl: number;
  readonly grantedTtl: number;
  readonly keys: readonly Uint8Array[];
}

/** The maximum number of leases in a batch of renewals. */
export const MAX_BATCH_RENEWALS = 1024;

/**
 * The leader's result for one lease of a batch: its new TTL in seconds, or why it has none. An "expired" lease awaits
 * its revocation. A lease is "left-out" if its result would delay the batch, and must then be renewed alone.
 */
export type BatchedRenewal = number | "expired" | "left-out";

/**
 * The result of applying a log entry on a member. "pending" means that the member has not reached the entry or cannot
 * be queried. "unknown" means that it has passed the entry without a record of the result.
 */
export type EntryOutcome = "applied" | "failed" | "pending" | "unknown";

export interface PeerVersion {
  readonly etcdserver: string;
  /** The cluster version, or "not_decided" before the cluster has one. */
  readonly etcdcluster: string;
  readonly storage: string;
  /** The Kvorum release, which etcd members omit. A member that reports it supports ConfChangeV2. */
  readonly kvorum?: string;
  /** Every Kvorum member sends it. A peer may require it before it accepts a new member beside a standby. */
  readonly standby?: true;
}

export interface PeerHashKv {
  readonly revision: Revision;
  readonly hash: number;
  readonly compactRevision: Revision;
  readonly hashRevision: Revision;
}

/** Identifies a record, which is one stored version of a key. */
export interface RecordRevision {
  readonly main: Revision;
  readonly sub: number;
  readonly isTombstone: boolean;
}

/** A cluster's members, decoded from the etcd-style JSON that one member serves at /members. */
export interface RemoteMembers {
  readonly clusterId: ClusterId;
  readonly members: readonly RemoteMember[];
  /** The applied index of the responding member. etcd does not report it. */
  readonly applied?: Index | undefined;
  readonly appliedTerm?: Term | undefined;
}

export interface RemoteMember {
  readonly id: NodeId;
  readonly name: string;
  readonly peerUrls: readonly string[];
  readonly clientUrls: readonly string[];
  readonly isLearner: boolean;
}

/**
 * Requests to another member's peer port. They reject with a DomainError if the peer responds with a known error, and
 * otherwise with a PeerCallError.
 */
export interface PeerCalls {
  version(peerUrls: readonly string[], timeoutMs: number): Promise<PeerVersion>;
  members(peerUrls: readonly string[], timeoutMs: number): Promise<RemoteMembers>;
  downgradeEnabled(peerUrls: readonly string[], timeoutMs: number): Promise<boolean>;
  /** The caller limits its concurrent renewals, so that they never wait behind other calls. */
  renewLease(peerUrls: readonly string[], id: LeaseId, timeoutMs: number): Promise<number>;
  /** Like `renewLease`, for a batch. Fails with `not-capable` if the peer is an etcd. */
  renewLeases(
    peerUrls: readonly string[],
    ids: readonly LeaseId[],
    timeoutMs: number,
  ): Promise<readonly BatchedRenewal[]>;
  leaseTimeToLive(peerUrls: readonly string[], id: LeaseId, keys: boolean, timeoutMs: number): Promise<LeaseTimeToLive>;
  /** An etcd leader checks the caller's permission again, so it needs the caller's token. */
  promote(peerUrls: readonly string[], id: NodeId, timeoutMs: number, token?: string): Promise<readonly RemoteMember[]>;
  hashKv(peerUrls: readonly string[], revision: Revision, timeoutMs: number): Promise<PeerHashKv>;
  /** Requests a peer's result for an entry that this member failed to apply. */
  entryOutcome(peerUrls: readonly string[], index: Index, timeoutMs: number): Promise<EntryOutcome>;
  /** Requests a peer's copy of a record. The call fails if the peer has no readable copy, or does not know the call. */
  record(peerUrls: readonly string[], revision: RecordRevision, timeoutMs: number): Promise<Uint8Array>;
}
