import { assert } from "../../lib/base/assert.ts";
import { NO_NODE } from "../../lib/base/ids.ts";
import type { Index, NodeId } from "../../lib/base/ids.ts";
import type { Random } from "../../lib/base/prng.ts";
import type { Entry } from "../../lib/proto/raft-message.ts";
import { isLocalTarget } from "./local-target.ts";
import type { Storage } from "./storage.ts";

/** How a linearizable read is confirmed: by a quorum, or by the leader's lease, which relies on bounded clock drift. */
export type ReadOnlyOption = "safe" | "lease-based";

/** Decides which peers and which entries take part in early commits (see `early-commit.ts`). */
export interface EarlyCommitConfig {
  /** Checks whether the peer has declared that it understands announcements. */
  readonly isAcceptedBy: (id: NodeId) => boolean;
  /** Checks whether a follower may commit an entry with this data before the leader does. */
  readonly isAllowedFor: (data: Uint8Array) => boolean;
}

/** A member's Raft settings. Sizes are in bytes, and `Infinity` means no limit. */
export interface RaftConfig {
  readonly id: NodeId;
  /** The minimum election timeout. The actual timeout is random, in [electionTicks, 2 * electionTicks). */
  readonly electionTicks: number;
  /** Ticks between a leader's heartbeats. */
  readonly heartbeatTicks: number;
  readonly storage: Storage;
  /** The last index that the application has applied. Nonzero only on a restart. */
  readonly applied: Index;
  /** Whether storage writes are requested and acknowledged by messages, instead of through `advance`. */
  readonly asyncStorageWrites: boolean;
  /** The maximum encoded size of the entries in one append message. A single entry may exceed it. */
  readonly maxSizePerMessage: number;
  /**
   * The maximum encoded size of committed entries that are delivered but not yet applied. 0 means `maxSizePerMessage`.
   */
  readonly maxCommittedSizePerReady: number;
  /**
   * With asynchronous writes, the maximum size of the committed entries that are delivered before storage holds them.
   * The application must then keep their effects off its disk until the write is done. By default there are none.
   */
  readonly maxUnstableApplySize?: number | undefined;
  /** The maximum payload size of a leader's uncommitted entries. Further proposals are dropped. 0 means no limit. */
  readonly maxUncommittedEntriesSize: number;
  /** The maximum number of append messages in flight to one follower. */
  readonly maxInflightMessages: number;
  /** The maximum payload size in flight to one follower. 0 means no limit. */
  readonly maxInflightBytes: number;
  /**
   * Whether a leader steps down when no quorum is active. Followers then also ignore vote requests while their leader
   * is active.
   */
  readonly checkQuorum: boolean;
  /** Whether a member checks that it could win an election before it increments its term (Raft thesis 9.6). */
  readonly preVote: boolean;
  readonly readOnly: ReadOnlyOption;
  /** Followers drop proposals instead of forwarding them to the leader. */
  readonly disableProposalForwarding: boolean;
  /** Whether to propose membership changes even if the current configuration does not appear to allow them. */
  readonly disableConfChangeValidation: boolean;
  /** A leader that is removed or demoted steps down. */
  readonly stepDownOnRemoval: boolean;
  /**
   * Checks whether a member is unable to apply a membership change, as etcd's server is with a ConfChangeV2. Such a member
   * is sent a snapshot instead of the change, and the application must put its current state into that snapshot message.
   */
  readonly cannotApply?: ((id: NodeId, change: Entry) => boolean) | undefined;
  /**
   * Checks whether a follower is catching up on old entries, given the next index that it needs. The leader probes such
   * a follower with empty appends, and keeps fewer bytes in flight to it.
   */
  readonly isCatchingUp?: ((id: NodeId, next: number) => boolean) | undefined;
  /** Enables early commits. */
  readonly earlyCommit?: EarlyCommitConfig | undefined;
  readonly random: Random;
}

/** Validates the settings, and replaces limits of 0 with their effective values. */
export function resolveConfig(config: RaftConfig): RaftConfig {
  assert(config.id !== NO_NODE && !isLocalTarget(config.id), "a member's ID is neither zero nor reserved");
  assert(config.heartbeatTicks > 0, "the heartbeat interval is at least one tick");
  assert(config.electionTicks > config.heartbeatTicks, "the election timeout is longer than the heartbeat interval");
  assert(config.maxInflightMessages > 0, "at least one message may be in flight");
  assert(config.readOnly === "safe" || config.checkQuorum, "lease-based reads require checkQuorum");
  const maxInflightBytes = config.maxInflightBytes || Infinity;
  assert(
    maxInflightBytes >= config.maxSizePerMessage || config.maxInflightBytes === 0,
    "maxInflightBytes allows at least one message",
  );
  return {
    ...config,
    maxInflightBytes,
    maxCommittedSizePerReady: config.maxCommittedSizePerReady || config.maxSizePerMessage || Infinity,
    maxUncommittedEntriesSize: config.maxUncommittedEntriesSize || Infinity,
  };
}
