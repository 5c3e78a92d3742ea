import { NO_NODE, type NodeId, type Term } from "../../lib/base/ids.ts";
import { jointVoters } from "../raft/quorum-joint.ts";
import type { RawNode } from "../raft/raw-node.ts";
import type { OlderCopyGuard } from "./safeguards/older-copy-guard.ts";

/**
 * The number of ticks during which the member with the smallest ID in a new cluster campaigns without waiting for an
 * election timeout.
 */
const FAST_BOOTSTRAP_TICKS = 20;

/** The maximum number of early campaigns by a restarted leader. They show its followers that it has lost leadership. */
const MAX_RESTART_CAMPAIGNS = 3;

/** The settings that determine the timing of the first election. */
export interface StartupTiming {
  /**
   * Without pre-vote, a restarted leader does not campaign early, because its new term would depose any leader that was
   * elected since.
   */
  readonly preVote: boolean;
  readonly electionTicks: number;
  /** The number of ticks within which every running peer will have dialed this member. */
  readonly peerDialWindowTicks: number;
}

/** A member's state at startup. */
export interface StartupState {
  readonly selfId: NodeId;
  readonly peers: readonly { readonly id: NodeId }[];
  /** Whether this is the member's first start. */
  readonly isFirstStart: boolean;
  readonly log: { readonly hardState: { readonly term: Term; readonly vote: NodeId } };
}

/** Decides how soon a member campaigns after it starts. */
export class FirstElection {
  readonly #startupState: StartupState;
  readonly #raft: RawNode;
  readonly #timing: StartupTiming;
  readonly #olderCopyGuard: Pick<OlderCopyGuard, "hasAllLogEnds">;
  #ticks = 0;
  #restartCampaigns = 0;

  constructor(
    startupState: StartupState,
    raft: RawNode,
    timing: StartupTiming,
    guard: Pick<OlderCopyGuard, "hasAllLogEnds">,
  ) {
    this.#olderCopyGuard = guard;
    this.#startupState = startupState;
    this.#raft = raft;
    this.#timing = timing;
  }

  /**
   * Advances Raft's clock to two ticks before the minimum election timeout, so that the first election does not wait
   * for a leader that cannot exist yet. This is etcd's initial-election-tick-advance. Pre-vote keeps a restarted member
   * from disrupting an existing leader.
   */
  fastForwardTicks(): void {
    if (this.#startupState.log.hardState.term === 0) return;
    for (let tick = 2; tick < this.#timing.electionTicks; tick++) this.#raft.tick();
  }

  /** Advances Raft by one tick, unless the member must first wait for its peers. */
  tick(): void {
    this.#ticks++;
    if (this.#startupState.isFirstStart) this.#campaignAtBootstrap();
    else if (this.#tickAsSoleVoter() || this.#tickAsFormerLeader()) return;
    this.#raft.tick();
  }

  /** Called when a peer has connected. */
  onPeerConnected(): void {
    if (this.#startupState.isFirstStart) this.#campaignAtBootstrap();
  }

  /**
   * Lets a sole voter campaign without the random timeout, which only serves to avoid split votes. The member first
   * waits for peers to dial it, because its data directory may be an older copy from a time when it was the only voter
   * (see `OlderCopyGuard`). Returns true if Raft must skip this tick.
   */
  #tickAsSoleVoter(): boolean {
    const { peerDialWindowTicks } = this.#timing;
    if (this.#ticks > peerDialWindowTicks || !this.#isLeaderlessSoleVoter()) return false;
    if (this.#ticks === peerDialWindowTicks) this.#raft.campaign();
    return true;
  }

  /**
   * Lets a restarted leader campaign early. If it restarts within an election timeout, its followers still regard it as
   * their leader. Its vote request shows them that it is not (see `raft/election`), and they vote immediately.
   *
   * Before it campaigns, the member waits for the other voters to connect, because one of them may detect that the
   * member's data directory is an older copy. Returns true if Raft must skip this tick.
   */
  #tickAsFormerLeader(): boolean {
    const { peerDialWindowTicks, preVote } = this.#timing;
    if (this.#ticks > peerDialWindowTicks + MAX_RESTART_CAMPAIGNS || !this.#mayBeFormerLeader()) return false;
    if (!this.#olderCopyGuard.hasAllLogEnds) return this.#ticks <= peerDialWindowTicks;
    if (preVote && this.#restartCampaigns++ < MAX_RESTART_CAMPAIGNS) this.#raft.campaign();
    return false;
  }

  /**
   * Checks whether this member may have been the leader before this start, and has seen no leader or newer term since.
   */
  #mayBeFormerLeader(): boolean {
    const { selfId, log } = this.#startupState;
    const { leader, term } = this.#raft.basicStatus();
    return log.hardState.vote === selfId && leader === NO_NODE && term === log.hardState.term;
  }

  /**
   * Speeds up the first election of a new cluster, which has no leader to wait for. Until there is a leader, the member
   * with the smallest ID campaigns on every tick and whenever a peer connects. A pre-vote that fails because the others
   * are not running yet does no harm.
   */
  #campaignAtBootstrap(): void {
    const { peers, selfId, log } = this.#startupState;
    if (log.hardState.term === 0 || this.#ticks > FAST_BOOTSTRAP_TICKS) return;
    const { leader, term } = this.#raft.basicStatus();
    if (leader === NO_NODE && term <= 1 && peers.every((peer) => peer.id >= selfId)) this.#raft.campaign();
  }

  /** Checks whether this member is the only voter and has no leader. */
  #isLeaderlessSoleVoter(): boolean {
    const { leader, configuration } = this.#raft.status();
    const voters = jointVoters(configuration);
    return leader === NO_NODE && voters.size === 1 && voters.has(this.#startupState.selfId);
  }
}
