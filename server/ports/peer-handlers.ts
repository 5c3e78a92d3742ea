import type { ClusterId, Index, LeaseId, NodeId, Revision } from "../base/ids.ts";
import type { Message } from "../proto/raft-message.ts";
import type { LogComparison } from "./log-comparison.ts";
import type { EntryOutcome, LeaseTimeToLive, PeerHashKv, PeerVersion, RemoteMember } from "./network.ts";

/**
 * How a peer's data are others than this member's:
 * "beginning": their logs began after different data;
 * "their-disk": the peer has lost the disk that this member knew it with;
 * "our-disk": this member has lost the one that the peer knew;
 * "outlived": so it has, and the peer's cluster works without it;
 * "unlearned": this member has joined again with an empty disk, and the peer is to hear that first;
 * "history": their logs have different entries under one index, which raft cannot mend;
 * "their-twin": a second process calls as the peer, beside the one at its URLs;
 * "our-twin": this process is such a second one.
 */
export type DataDifference =
  "beginning" | "their-disk" | "our-disk" | "outlived" | "unlearned" | "history" | "their-twin" | "our-twin";

/** A peer that waits for an answer. */
export interface PeerCaller {
  readonly isCancelled: boolean;
}

/** What peers ask the replicated state. Answers that are no success are DomainErrors. */
export interface PeerQuestions {
  members(): Promise<readonly RemoteMember[]>;
  version(): Promise<PeerVersion>;
  downgradeEnabled(): Promise<boolean>;
  renewLease(id: LeaseId, asker: PeerCaller): Promise<number>;
  leaseTimeToLive(id: LeaseId, keys: boolean): Promise<LeaseTimeToLive>;
  promote(id: NodeId, asker: PeerCaller): Promise<readonly RemoteMember[]>;
  hashKv(revision: Revision): Promise<PeerHashKv>;
  entryOutcome(index: Index): Promise<EntryOutcome>;
}

/** What a member does with that which arrives on its peer port. */
export interface PeerHandlers extends PeerQuestions {
  readonly selfId: NodeId;
  readonly clusterId: ClusterId;
  readonly comparison: LogComparison;
  /** To be called before it is judged who has been silent for too long: the process may have stood still. */
  look(): void;
  onMessage(message: Message): void;
  /** Takes the database of a MsgSnap; resolves once raft has taken the message. The import calls `onProgress`. */
  onSnapshot(message: Message, body: AsyncIterable<Uint8Array>, onProgress?: () => void): Promise<void>;
  /** Whether a snapshot that is coming in is to be awaited although another one is offered. */
  isSnapshotStillUseful(incoming: Message, offered: Message): boolean;
  onUnreachable(id: NodeId): void;
  onSnapshotSent(id: NodeId, isDelivered: boolean): void;
  /** A peer says that this member was removed from the cluster. */
  onRemoved(by: NodeId): void;
  /** A peer and this member must not hear each other. */
  onOtherData(peer: NodeId, difference: DataDifference): void;
  /** A member has joined again with an empty disk, which its cluster can do without. */
  onJoinedAgain(peer: NodeId): void;
  /** A peer has opened its stream: it hears this member from now on. */
  onCalled(id: NodeId): void;
  /** A peer has hung up, which may mean that what it proposed is wanted no more. */
  onHangUp(id: NodeId): void;
  /** Whether there is a leader. */
  isLed(): boolean;
  isKnown(id: NodeId): boolean;
  isRemoved(id: NodeId): boolean;
}
