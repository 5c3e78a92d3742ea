import type { Index, NodeId } from "../../lib/base/ids.ts";
import type { ConfState } from "../../lib/proto/raft-message.ts";
import type { Members, NewMemberOptions } from "./conf-changer.ts";
import { confStateOf, emptyConfiguration } from "./configuration.ts";
import type { Configuration } from "./configuration.ts";
import { Inflights } from "./inflights.ts";
import { Progress } from "./progress.ts";
import { jointCommittedIndex, jointVoteResult, jointVoters } from "./quorum-joint.ts";
import type { VoteResult } from "./quorum-majority.ts";
import { sortedIds } from "./sorted-ids.ts";

/** The limits on unacknowledged appends to one follower. */
export interface InflightLimits {
  readonly maxInflightMessages: number;
  readonly maxInflightBytes: number;
}

/** Tracks the active configuration, and the progress and vote of each member. */
export class ProgressTracker {
  readonly #limits: InflightLimits;
  #configuration: Configuration = emptyConfiguration;
  #progress: ReadonlyMap<NodeId, Progress> = new Map();
  #ids: readonly NodeId[] = [];
  #voters: readonly NodeId[] = [];
  #votes = new Map<NodeId, boolean>();
  readonly #acked = (id: NodeId): Index | undefined => this.#progress.get(id)?.match;

  constructor(limits: InflightLimits) {
    this.#limits = limits;
  }

  get configuration(): Configuration {
    return this.#configuration;
  }

  /** The IDs of all tracked members, in ascending order. */
  get ids(): readonly NodeId[] {
    return this.#ids;
  }

  /** The incoming and outgoing voters, in ascending order. */
  get voters(): readonly NodeId[] {
    return this.#voters;
  }

  /** The configuration and progress, as input for a membership change. */
  get members(): Members {
    return { configuration: this.#configuration, progress: this.#progress };
  }

  get confState(): ConfState {
    return confStateOf(this.#configuration);
  }

  /** Whether the configuration has a single voter and is not joint. */
  get isSingleton(): boolean {
    return this.#configuration.incoming.size === 1 && this.#configuration.outgoing.size === 0;
  }

  /** The highest index that a quorum has acknowledged. */
  get committedIndex(): Index {
    return jointCommittedIndex(this.#configuration, this.#acked);
  }

  /** Whether a quorum has been active since the last check. */
  get isQuorumActive(): boolean {
    const isActiveById = new Map<NodeId, boolean>();
    for (const [id, progress] of this.#progress)
      if (!progress.isLearner) isActiveById.set(id, progress.isRecentlyActive);
    return jointVoteResult(this.#configuration, isActiveById) === "won";
  }

  get(id: NodeId): Progress | undefined {
    return this.#progress.get(id);
  }

  /** Checks whether a member is an incoming or outgoing voter. */
  isVoter(id: NodeId): boolean {
    return this.#configuration.incoming.has(id) || this.#configuration.outgoing.has(id);
  }

  /** Returns the values that initialize a new member's progress. */
  newMemberOptions(lastIndex: Index): NewMemberOptions {
    return { lastIndex, ...this.#limits };
  }

  /** Replaces the configuration and progress. */
  setMembers({ configuration, progress }: Members): void {
    this.#configuration = configuration;
    this.#progress = progress;
    this.#ids = sortedIds(progress.keys());
    this.#voters = sortedIds(jointVoters(configuration));
  }

  /** Resets the progress of all members, for a new term or role. */
  resetProgress(self: NodeId, lastIndex: Index): void {
    const progress = new Map<NodeId, Progress>();
    for (const [id, { isLearner }] of this.#progress) {
      const match = id === self ? lastIndex : 0;
      const inflights = new Inflights(this.#limits.maxInflightMessages, this.#limits.maxInflightBytes);
      progress.set(id, new Progress({ match, next: lastIndex + 1, isLearner, isRecentlyActive: false, inflights }));
    }
    this.#progress = progress;
  }

  /** Clears the votes for a new election. */
  resetVotes(): void {
    this.#votes = new Map();
  }

  /** Records a vote. Only a member's first response counts. */
  recordVote(id: NodeId, isGranted: boolean): void {
    if (!this.#votes.has(id)) this.#votes.set(id, isGranted);
  }

  /** Checks whether a member's vote has been recorded. */
  hasVoted(id: NodeId): boolean {
    return this.#votes.has(id);
  }

  /** The result of the votes recorded so far. */
  get voteResult(): VoteResult {
    return jointVoteResult(this.#configuration, this.#votes);
  }

  /**
   * Counts acknowledgments like votes, and returns "won" if they form a quorum. A missing acknowledgment counts as
   * pending, not as a rejection.
   */
  ackResult(acks: ReadonlyMap<NodeId, boolean>): VoteResult {
    return jointVoteResult(this.#configuration, acks);
  }
}
