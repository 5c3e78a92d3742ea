import { hexId, NO_NODE, type NodeId } from "../../base/ids.ts";
import type { Clock } from "../../ports/clock.ts";
import type { RemovalDispute } from "../../ports/log.ts";
import type { Logger } from "../../ports/logger.ts";
import type { RawNode } from "../../raft/raw-node.ts";
import { lacksQuorum } from "./lacks-quorum.ts";

/** After so long those who cannot be reached are not waited for any more: streams have been opened by then, or are dead. */
const PEER_WAIT_MS = 5000;
/** So many election timeouts later a removed member has given up its leader, whose last heartbeat came before the claim. */
const LEADER_LOSS_TIMEOUTS = 3;

export interface RemovalReportsOptions {
  readonly raft: Pick<RawNode, "status">;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly isConnected: (id: NodeId) => boolean;
  readonly electionTimeoutMs: number;
  /** Whether this process has known a leader. */
  readonly hasHadLeader: () => boolean;
  /** Whom a working cluster has refuted before this process began. */
  readonly refuted: readonly NodeId[];
  /** The cluster has removed this member, as these say. */
  readonly onRemoved: (reporters: readonly NodeId[]) => void;
  /** To be remembered, in the place of what was said before: the power may fail at any moment. */
  readonly onDisputed: (dispute: RemovalDispute) => void;
}

/**
 * What peers say of this member's removal. One of them alone may have been started with --force-new-cluster, and removed the
 * others in a history of its own, which goes under the same cluster id: a majority that runs would end itself if it believed that.
 * So a claim counts if those who do not make it are no majority, and one that a working cluster has refuted never counts again: the
 * next time that this member has no leader may be a restart of another one, or a blackout after which the claimant is up first.
 *
 * Members that were down meanwhile are another matter: they come back to a cluster that has gone on without them, and must not
 * found a second one out of the old majority. Who has not heard a leader since it started does not stand for election while
 * somebody claims that it was removed, and believes it if none comes.
 */
export class RemovalReports {
  readonly #options: RemovalReportsOptions;
  readonly #reporters = new Set<NodeId>();
  /** Claimants from before this process had a leader. */
  readonly #unconfirmed = new Set<NodeId>();
  readonly #refuted: Set<NodeId>;
  #isWaiting = false;

  constructor(options: RemovalReportsOptions) {
    this.#options = options;
    this.#refuted = new Set(options.refuted);
  }

  /** A peer refuses this member as one that was removed. */
  report(reporter: NodeId): void {
    if (this.#refuted.has(reporter)) return;
    this.#reporters.add(reporter);
    if (this.#isMinority(() => true)) {
      this.#confirmRemoval();
      return;
    }
    if (!this.#options.hasHadLeader() && !this.#unconfirmed.has(reporter)) {
      this.#unconfirmed.add(reporter);
      this.#saveDispute();
    }
    if (!this.#isWaiting) this.#scheduleDecision();
  }

  /** There is a leader, elected after all that was said before there was one: it settles the doubt, though not yet who is right for good. */
  onLeader(): void {
    if (this.#unconfirmed.size === 0) return;
    this.#unconfirmed.clear();
    this.#saveDispute();
  }

  /** A peer has another disk, and is a member of this member's cluster: it has forgotten why it was wrong. */
  onRejoined(peer: NodeId): void {
    if (this.#refuted.delete(peer)) this.#saveDispute();
  }

  /** Whether this member must not stand for election. */
  get blocksCampaign(): boolean {
    return this.#isWaiting && !this.#options.hasHadLeader();
  }

  #scheduleDecision(): void {
    const { clock, electionTimeoutMs, isConnected, hasHadLeader } = this.#options;
    this.#isWaiting = true;
    const decisionTimer = clock.after(Math.max(PEER_WAIT_MS, LEADER_LOSS_TIMEOUTS * electionTimeoutMs), () => {
      this.#isWaiting = false;
      if (this.#hasLeader || (hasHadLeader() && !this.#isMinority(isConnected))) this.#refute();
      else this.#confirmRemoval();
    });
    clock.after(LEADER_LOSS_TIMEOUTS * electionTimeoutMs, () => {
      if (!this.#hasLeader) return;
      decisionTimer.cancel();
      this.#isWaiting = false;
      this.#refute();
    });
  }

  #confirmRemoval(): void {
    this.#options.onRemoved([...this.#reporters]);
  }

  /** Whoever was removed has no leader any more some elections later. */
  get #hasLeader(): boolean {
    return this.#options.raft.status().leader !== NO_NODE;
  }

  #refute(): void {
    const ids = [...this.#reporters];
    this.#options.logger.warn(
      "a peer reports this member as removed, but the majority does not. If that peer was bootstrapped again " +
        "or started with --force-new-cluster, stop it, remove its data directory, and add it as a new member",
      { "remote-peer-ids": ids.map(hexId) },
    );
    if (this.#hasLeader) for (const id of ids) this.#refuted.add(id);
    this.#reporters.clear();
    this.#unconfirmed.clear();
    this.#saveDispute();
  }

  #saveDispute(): void {
    this.#options.onDisputed({ unconfirmed: [...this.#unconfirmed], refuted: [...this.#refuted] });
  }

  /** Whether this member and those with it, as far as they count, are no majority. */
  #isMinority(isCounted: (id: NodeId) => boolean): boolean {
    return lacksQuorum(this.#options.raft, (id) => !this.#reporters.has(id) && !this.#refuted.has(id) && isCounted(id));
  }
}
