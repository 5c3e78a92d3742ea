import { NO_NODE, type NodeId, type Term } from "../base/ids.ts";
import { jointVoters } from "../raft/quorum-joint.ts";
import type { RawNode } from "../raft/raw-node.ts";

/** How many ticks the first member of a new cluster hurries its election. */
const HURRIED_TICKS = 20;

/**
 * Ticks after which an only voter elects itself. If it runs on a copy from a time when it was alone, the others have tried its port by
 * then, and told it (`rollback-guard`).
 */
const LONE_TICKS = 3;

/** What a member knows when it starts. */
export interface StartOfMember {
  readonly selfId: NodeId;
  readonly peers: readonly { readonly id: NodeId }[];
  /** It has not been a member before. */
  readonly isFresh: boolean;
  readonly log: { readonly hardState: { readonly term: Term } };
}

/** Shortens the time until a member that starts has a leader. */
export class FirstElection {
  readonly #start: StartOfMember;
  readonly #raft: RawNode;
  readonly #electionTicks: number;
  #ticks = 0;

  constructor(start: StartOfMember, raft: RawNode, electionTicks: number) {
    this.#start = start;
    this.#raft = raft;
    this.#electionTicks = electionTicks;
  }

  /**
   * The first election need not wait for a leader that cannot be there yet: all but two of the least ticks pass at once
   * (etcd's initial-election-tick-advance). Pre-vote keeps a member that comes back from disturbing a leader.
   */
  advance(): void {
    if (this.#start.log.hardState.term === 0) return;
    for (let tick = 2; tick < this.#electionTicks; tick++) this.#raft.tick();
  }

  /**
   * Nobody leads a new cluster yet, and its members have nothing to wait for: the one with the smallest id asks for votes
   * at every tick until somebody leads. A pre-vote that fails because the others are not up yet harms nobody. Nor does an only
   * voter wait for a random time, which is there to keep candidates apart.
   */
  beforeTick(): void {
    const { isFresh, peers, selfId, log } = this.#start;
    if (log.hardState.term === 0 || this.#ticks >= HURRIED_TICKS) return;
    this.#ticks++;
    const { leader, term } = this.#raft.basicStatus();
    if (leader !== NO_NODE) return;
    const isFirstFounder = isFresh && term <= 1 && peers.every((peer) => peer.id >= selfId);
    if (isFirstFounder || (this.#ticks === LONE_TICKS && this.#isOnlyVoter())) this.#raft.campaign();
  }

  #isOnlyVoter(): boolean {
    const voters = jointVoters(this.#raft.status().configuration);
    return voters.size === 1 && voters.has(this.#start.selfId);
  }
}
