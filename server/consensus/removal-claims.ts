import { hexId, NO_NODE, type NodeId } from "../base/ids.ts";
import type { Clock } from "../ports/clock.ts";
import type { RemovalDispute } from "../ports/log.ts";
import type { Logger } from "../ports/logger.ts";
import type { RawNode } from "../raft/raw-node.ts";
import { isVoteLost } from "./lost-vote.ts";

/** After so long those who cannot be reached are not waited for any more: streams have been opened by then, or are dead. */
const PATIENCE_MS = 5000;
/** So many election timeouts later a removed member has given up its leader, whose last heartbeat came before the claim. */
const ELECTIONS = 3;

export interface RemovalClaimsOptions {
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
  readonly onRemoved: (claimants: readonly NodeId[]) => void;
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
export class RemovalClaims {
  readonly #options: RemovalClaimsOptions;
  readonly #claimants = new Set<NodeId>();
  /** Claimants from before this process had a leader. */
  readonly #doubted = new Set<NodeId>();
  readonly #refuted: Set<NodeId>;
  #isWaiting = false;

  constructor(options: RemovalClaimsOptions) {
    this.#options = options;
    this.#refuted = new Set(options.refuted);
  }

  /** A peer refuses this member as one that was removed. */
  claim(by: NodeId): void {
    if (this.#refuted.has(by)) return;
    this.#claimants.add(by);
    if (this.#isMinority(() => true)) {
      this.#end();
      return;
    }
    if (!this.#options.hasHadLeader() && !this.#doubted.has(by)) {
      this.#doubted.add(by);
      this.#tellDispute();
    }
    if (!this.#isWaiting) this.#wait();
  }

  /** There is a leader, elected after all that was said before there was one: it settles the doubt, though not yet who is right for good. */
  onLeader(): void {
    if (this.#doubted.size === 0) return;
    this.#doubted.clear();
    this.#tellDispute();
  }

  /** A peer has another disk, and is a member of this member's cluster: it has forgotten why it was wrong. */
  onJoinedAgain(peer: NodeId): void {
    if (this.#refuted.delete(peer)) this.#tellDispute();
  }

  /** Whether this member must not stand for election. */
  get isInDoubt(): boolean {
    return this.#isWaiting && !this.#options.hasHadLeader();
  }

  #wait(): void {
    const { clock, electionTimeoutMs, isConnected, hasHadLeader } = this.#options;
    this.#isWaiting = true;
    const end = clock.after(Math.max(PATIENCE_MS, ELECTIONS * electionTimeoutMs), () => {
      this.#isWaiting = false;
      if (this.#isLed || (hasHadLeader() && !this.#isMinority(isConnected))) this.#refute();
      else this.#end();
    });
    clock.after(ELECTIONS * electionTimeoutMs, () => {
      if (!this.#isLed) return;
      end.cancel();
      this.#isWaiting = false;
      this.#refute();
    });
  }

  #end(): void {
    this.#options.onRemoved([...this.#claimants]);
  }

  /** Whoever was removed has no leader any more some elections later. */
  get #isLed(): boolean {
    return this.#options.raft.status().leader !== NO_NODE;
  }

  #refute(): void {
    const ids = [...this.#claimants];
    this.#options.logger.warn(
      "a peer reports this member as removed, but the majority does not. If that peer was bootstrapped again " +
        "or started with --force-new-cluster, stop it, remove its data directory, and add it as a new member",
      { "remote-peer-ids": ids.map(hexId) },
    );
    if (this.#isLed) for (const id of ids) this.#refuted.add(id);
    this.#claimants.clear();
    this.#doubted.clear();
    this.#tellDispute();
  }

  #tellDispute(): void {
    this.#options.onDisputed({ doubted: [...this.#doubted], refuted: [...this.#refuted] });
  }

  /** Whether this member and those with it, as far as they count, are no majority. */
  #isMinority(counts: (id: NodeId) => boolean): boolean {
    return isVoteLost(this.#options.raft, (id) => !this.#claimants.has(id) && !this.#refuted.has(id) && counts(id));
  }
}
