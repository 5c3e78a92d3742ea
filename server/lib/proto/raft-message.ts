import type { Index, NodeId, Term } from "../base/ids.ts";

/**
 * The messages of etcd's raftpb package as plain data. Terms and indexes are numbers, and IDs are bigints.
 * `raft-codec.ts` encodes and decodes the messages, and `raftpb.proto` lists the field numbers.
 */

/** EntryType of raftpb. */
export const EntryType = { Normal: 0, ConfChange: 1, ConfChangeV2: 2 } as const;
export type EntryType = (typeof EntryType)[keyof typeof EntryType];

/** MessageType of raftpb. Types marked local are never sent between members. */
export const MessageType = {
  Hup: 0, // local
  Beat: 1, // local
  Prop: 2,
  App: 3,
  AppResp: 4,
  Vote: 5,
  VoteResp: 6,
  Snap: 7,
  Heartbeat: 8,
  HeartbeatResp: 9,
  Unreachable: 10, // local
  SnapStatus: 11, // local
  CheckQuorum: 12, // local
  TransferLeader: 13,
  TimeoutNow: 14,
  ReadIndex: 15,
  ReadIndexResp: 16,
  PreVote: 17,
  PreVoteResp: 18,
  StorageAppend: 19, // local
  StorageAppendResp: 20, // local
  StorageApply: 21, // local
  StorageApplyResp: 22, // local
  ForgetLeader: 23,
  /** Kvorum's own type (`raft/early-commit.ts`). Its number leaves a gap for future types of raftpb. */
  Announce: 100,
} as const;
export type MessageType = (typeof MessageType)[keyof typeof MessageType];

/** ConfChangeType of raftpb. */
export const ConfChangeType = { AddNode: 0, RemoveNode: 1, UpdateNode: 2, AddLearnerNode: 3 } as const;
export type ConfChangeType = (typeof ConfChangeType)[keyof typeof ConfChangeType];

/** ConfChangeTransition of raftpb: how a joint configuration is entered and left. */
export const ConfChangeTransition = { Auto: 0, JointImplicit: 1, JointExplicit: 2 } as const;
export type ConfChangeTransition = (typeof ConfChangeTransition)[keyof typeof ConfChangeTransition];

export interface Entry {
  readonly type: EntryType;
  readonly term: Term;
  readonly index: Index;
  /** The payload. The field is omitted from the encoding if it is undefined, but an empty array is written. */
  readonly data: Uint8Array | undefined;
}

export interface ConfState {
  readonly voters: readonly NodeId[];
  readonly learners: readonly NodeId[];
  readonly votersOutgoing: readonly NodeId[];
  readonly learnersNext: readonly NodeId[];
  readonly autoLeave: boolean;
}

export interface SnapshotMetadata {
  readonly confState: ConfState;
  readonly index: Index;
  readonly term: Term;
}

export interface Snapshot {
  readonly data: Uint8Array | undefined;
  readonly metadata: SnapshotMetadata;
}

export interface HardState {
  readonly term: Term;
  readonly vote: NodeId;
  readonly commit: Index;
}

export interface Message {
  readonly type: MessageType;
  readonly to: NodeId;
  readonly from: NodeId;
  readonly term: Term;
  readonly logTerm: Term;
  readonly index: Index;
  readonly entries: readonly Entry[];
  readonly commit: Index;
  readonly snapshot: Snapshot | undefined;
  readonly reject: boolean;
  readonly rejectHint: Index;
  readonly context: Uint8Array | undefined;
  readonly vote: NodeId;
  /** Responses to deliver once a local storage message has been processed. This field is never sent to peers. */
  readonly responses: readonly Message[];
}

export interface ConfChange {
  readonly id: bigint;
  readonly type: ConfChangeType;
  readonly nodeId: NodeId;
  readonly context: Uint8Array | undefined;
}

export interface ConfChangeSingle {
  readonly type: ConfChangeType;
  readonly nodeId: NodeId;
}

export interface ConfChangeV2 {
  readonly transition: ConfChangeTransition;
  readonly changes: readonly ConfChangeSingle[];
  readonly context: Uint8Array | undefined;
}
