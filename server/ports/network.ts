import type { ClusterId, Index, LeaseId, NodeId, Revision, Term } from "../base/ids.ts";
import type { Message } from "../proto/raft-message.ts";

/** Where a member can be reached by its peers. */
export interface PeerAddress {
  readonly id: NodeId;
  /** Scheme, host and port each; tried in turn. */
  readonly peerUrls: readonly string[];
}

/** The database that goes with a MsgSnap: a bbolt file, opened again for every attempt. */
export interface SnapshotBody {
  readonly sizeBytes: number;
  /**
   * Pieces of the file from its start, each valid only until the next is asked for; closes what it opened when it is finished
   * or abandoned.
   */
  read(): AsyncIterable<Uint8Array>;
  /** Called once, when the body is needed no more. */
  release(): Promise<void>;
}

/**
 * Carries raft messages between members. Loss is allowed everywhere, order within one peer is kept where streams
 * are up; what cannot be sent is reported by `PeerHandlers.onUnreachable`. Nothing here blocks or throws.
 */
export interface Network {
  /** Hands over one turn's messages; never MsgSnap, never a message to oneself. */
  send(messages: readonly Message[]): void;
  /** Streams a snapshot; ends with `PeerHandlers.onSnapshotSent`. */
  sendSnapshot(message: Message, body: SnapshotBody): void;
  /**
   * Whether a message to the peer leaves this member at once. Proposals are sent only then: they wait where they can be
   * taken back when their time is over.
   */
  canSendNow(id: NodeId): boolean;
  /** A proposal that was sent is wanted no more: cuts the connections in which it may still wait for a peer that is silent. */
  withdrawProposals(): void;
  /** This process has stood still and heard nobody: no peer was silent meanwhile. */
  afterPause(): void;
  addPeer(peer: PeerAddress): void;
  updatePeer(peer: PeerAddress): void;
  removePeer(id: NodeId): void;
  /** Since when (monotonic ms) messages have come in from the peer without a break; undefined: not connected. */
  activeSinceMs(id: NodeId): number | undefined;
  /** Whether anything has come from the peer since this process last stood still: until then it may be gone without our knowing. */
  isSeenSincePause(id: NodeId): boolean;
  /** Whether the peer has shown itself to be etcd's server. */
  isEtcd(id: NodeId): boolean;
  close(): Promise<void>;
}

/** What one member answers about a lease to another. */
export interface LeaseTimeToLive {
  readonly id: LeaseId;
  /** seconds */
  readonly ttl: number;
  readonly grantedTtl: number;
  readonly keys: readonly Uint8Array[];
}

/** What became of an entry of the log on a member; pending: it has not come so far, or cannot be asked. */
export type EntryOutcome = "applied" | "failed" | "pending";

export interface PeerVersion {
  readonly etcdserver: string;
  /** "not_decided" before the cluster has a version. */
  readonly etcdcluster: string;
  readonly storage: string;
  /** Present only on Kvorum members: the release. Its presence allows ConfChangeV2. */
  readonly kvorum?: string;
}

export interface PeerHashKv {
  readonly revision: Revision;
  readonly hash: number;
  readonly compactRevision: Revision;
  readonly hashRevision: Revision;
}

/** The members of a cluster as one of them lists them at /members (etcd's member JSON, decoded). */
export interface RemoteMembers {
  readonly clusterId: ClusterId;
  readonly members: readonly RemoteMember[];
  /** How far the one that answers has applied its log; etcd does not say. */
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

/** Requests to another member's peer port. They reject with a DomainError, the peer's answer, or a PeerCallError. */
export interface PeerCalls {
  version(peerUrls: readonly string[], timeoutMs: number): Promise<PeerVersion>;
  members(peerUrls: readonly string[], timeoutMs: number): Promise<RemoteMembers>;
  downgradeEnabled(peerUrls: readonly string[], timeoutMs: number): Promise<boolean>;
  renewLease(peerUrls: readonly string[], id: LeaseId, timeoutMs: number): Promise<number>;
  leaseTimeToLive(peerUrls: readonly string[], id: LeaseId, keys: boolean, timeoutMs: number): Promise<LeaseTimeToLive>;
  promote(peerUrls: readonly string[], id: NodeId, timeoutMs: number): Promise<readonly RemoteMember[]>;
  hashKv(peerUrls: readonly string[], revision: Revision, timeoutMs: number): Promise<PeerHashKv>;
  /** Asked by a member that cannot work the entry out. */
  entryOutcome(peerUrls: readonly string[], index: Index, timeoutMs: number): Promise<EntryOutcome>;
}
