import { NO_NODE, type NodeId, type Term } from "../base/ids.ts";
import { jointVoters } from "../raft/quorum-joint.ts";
import type { RawNode } from "../raft/raw-node.ts";
import type { OlderCopyGuard } from "./safeguards/older-copy-guard.ts";

/** How many ticks the first member of a new cluster hurries its election. */
const FAST_BOOTSTRAP_TICKS = 20;

/** How often a member that has led tells its followers that it does no more. */
const MAX_RESTART_CAMPAIGNS = 3;

/** How long things take at a start. */
export interface StartupTiming {
  /** Without pre-votes nobody hurries back to office: a new term would depose whoever leads by now. */
  readonly preVote: boolean;
  readonly electionTicks: number;
  /** Until each running member that misses this one has called. */
  readonly peerDialWindowTicks: number;
}

/** What a member knows when it starts. */
export interface StartupState {
  readonly selfId: NodeId;
  readonly peers: readonly { readonly id: NodeId }[];
  /** It has not been a member before. */
  readonly isFresh: boolean;
  readonly log: { readonly hardState: { readonly term: Term; readonly vote: NodeId } };
}

/** Decides how soon a member that starts asks for votes. */
export class FirstElection {
  readonly #start: StartupState;
  readonly #raft: RawNode;
  readonly #timing: StartupTiming;
  readonly #guard: Pick<OlderCopyGuard, "hasAllLogEnds">;
  #ticks = 0;
  #restartCampaigns = 0;

  constructor(start: StartupState, raft: RawNode, timing: StartupTiming, guard: Pick<OlderCopyGuard, "hasAllLogEnds">) {
    this.#guard = guard;
    this.#start = start;
    this.#raft = raft;
    this.#timing = timing;
  }

  /**
   * The first election need not wait for a leader that cannot be there yet: all but two of the least ticks pass at once
   * (etcd's initial-election-tick-advance). Pre-vote keeps a member that comes back from disturbing a leader.
   */
  advance(): void {
    if (this.#start.log.hardState.term === 0) return;
    for (let tick = 2; tick < this.#timing.electionTicks; tick++) this.#raft.tick();
  }

  /** Lets a tick of raft's pass. */
  tick(): void {
    this.#ticks++;
    if (this.#start.isFresh) this.#campaignAtBootstrap();
    else if (this.#tickAsSoleVoter() || this.#tickAsFormerLeader()) return;
    this.#raft.tick();
  }

  /** A peer has come within reach. */
  onPeerConnected(): void {
    if (this.#start.isFresh) this.#campaignAtBootstrap();
  }

  /**
   * An only voter needs no random wait, which keeps candidates apart. But it may run on a copy from a time when it was alone,
   * and then its peers have to tell it first (`rollback-guard`). True: raft's time stands still for this tick.
   */
  #tickAsSoleVoter(): boolean {
    const { peerDialWindowTicks } = this.#timing;
    if (this.#ticks > peerDialWindowTicks || !this.#isLeaderlessSoleVoter()) return false;
    if (this.#ticks === peerDialWindowTicks) this.#raft.campaign();
    return true;
  }

  /**
   * A leader that is back within an election timeout finds its followers still waiting for it. When it asks for votes they know
   * that they need not (`raft/election`), and vote at once. So whoever knows that it runs on an older copy has to be heard before.
   * True: raft's time stands still for this tick.
   */
  #tickAsFormerLeader(): boolean {
    const { peerDialWindowTicks, preVote } = this.#timing;
    if (this.#ticks > peerDialWindowTicks + MAX_RESTART_CAMPAIGNS || !this.#mayBeFormerLeader()) return false;
    if (!this.#guard.hasAllLogEnds) return this.#ticks <= peerDialWindowTicks;
    if (preVote && this.#restartCampaigns++ < MAX_RESTART_CAMPAIGNS) this.#raft.campaign();
    return false;
  }

  /** Whether it may have led before this start, and has heard of no successor. */
  #mayBeFormerLeader(): boolean {
    const { selfId, log } = this.#start;
    const { leader, term } = this.#raft.basicStatus();
    return log.hardState.vote === selfId && leader === NO_NODE && term === log.hardState.term;
  }

  /**
   * Nobody leads a new cluster yet, and its members have nothing to wait for: the one with the smallest id asks for votes
   * at every tick, and when a peer calls, until somebody leads. A pre-vote that fails because the others are not up yet harms nobody.
   */
  #campaignAtBootstrap(): void {
    const { peers, selfId, log } = this.#start;
    if (log.hardState.term === 0 || this.#ticks > FAST_BOOTSTRAP_TICKS) return;
    const { leader, term } = this.#raft.basicStatus();
    if (leader === NO_NODE && term <= 1 && peers.every((peer) => peer.id >= selfId)) this.#raft.campaign();
  }

  /** Whether it is the only voter, and knows no leader. */
  #isLeaderlessSoleVoter(): boolean {
    const { leader, configuration } = this.#raft.status();
    const voters = jointVoters(configuration);
    return leader === NO_NODE && voters.size === 1 && voters.has(this.#start.selfId);
  }
}
