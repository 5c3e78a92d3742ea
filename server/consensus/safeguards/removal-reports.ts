import { hexId, NO_NODE, type NodeId } from "../../base/ids.ts";
import type { Clock } from "../../ports/clock.ts";
import type { RemovalDispute } from "../../ports/log.ts";
import type { Logger } from "../../ports/logger.ts";
import type { RawNode } from "../../raft/raw-node.ts";
import { lacksQuorum } from "./lacks-quorum.ts";

/** How long to wait for unreachable peers. By then their streams are either open or dead. */
const PEER_WAIT_MS = 5000;
/**
 * After this many election timeouts, a removed member has lost its leader, whose last heartbeat came before the report.
 */
const LEADER_LOSS_TIMEOUTS = 3;

export interface RemovalReportsOptions {
  readonly raft: Pick<RawNode, "status">;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly isConnected: (id: NodeId) => boolean;
  readonly electionTimeoutMs: number;
  /** Whether this process has known a leader. */
  readonly hasHadLeader: () => boolean;
  /** The peers whose reports a working cluster refuted before this process started. */
  readonly refuted: readonly NodeId[];
  /** Called when the reports of these peers show that the cluster has removed this member. */
  readonly onRemoved: (reporters: readonly NodeId[]) => void;
  /**
   * Called with the state to persist, which replaces the previous one. It must be saved because the power may fail at
   * any moment.
   */
  readonly onDisputed: (dispute: RemovalDispute) => void;
}

/**
 * Decides whether to believe peers that report this member as removed.
 *
 * A single peer may have been started with --force-new-cluster, and removed the others in a diverged history under the
 * same cluster ID. A working majority must not exit because of it. Reports therefore count only if the remaining voters
 * are not a majority. A peer that a working cluster has refuted never counts again, because this member may later lack
 * a leader for another reason: a restart of another member, or a power outage after which that peer starts first.
 *
 * Members that were down during their removal are a different case. They must not form a second cluster from the old
 * majority. A member that has had no leader since it started therefore does not campaign while a report is pending, and
 * believes the report if no leader appears.
 */
export class RemovalReports {
  readonly #options: RemovalReportsOptions;
  readonly #reporters = new Set<NodeId>();
  /** The peers that reported the removal before this process had a leader. */
  readonly #unconfirmedReporters = new Set<NodeId>();
  readonly #refutedReporters: Set<NodeId>;
  #isDecisionPending = false;

  constructor(options: RemovalReportsOptions) {
    this.#options = options;
    this.#refutedReporters = new Set(options.refuted);
  }

  /** Handles a peer's report that this member was removed. */
  report(reporter: NodeId): void {
    if (this.#refutedReporters.has(reporter)) return;
    this.#reporters.add(reporter);
    if (this.#lacksMajority(() => true)) {
      this.#confirmRemoval();
      return;
    }
    if (!this.#options.hasHadLeader() && !this.#unconfirmedReporters.has(reporter)) {
      this.#unconfirmedReporters.add(reporter);
      this.#saveDispute();
    }
    if (!this.#isDecisionPending) this.#scheduleDecision();
  }

  /**
   * Clears the unconfirmed reports, because a leader was elected after they were made. This does not yet refute the
   * reporters permanently.
   */
  onLeader(): void {
    if (this.#unconfirmedReporters.size === 0) return;
    this.#unconfirmedReporters.clear();
    this.#saveDispute();
  }

  /**
   * Lets a peer's reports count again after it has rejoined this cluster with an empty disk. It has lost the history
   * that made its report wrong.
   */
  onRejoined(peer: NodeId): void {
    if (this.#refutedReporters.delete(peer)) this.#saveDispute();
  }

  /** Whether a pending report keeps this member from campaigning. */
  get blocksCampaign(): boolean {
    return this.#isDecisionPending && !this.#options.hasHadLeader();
  }

  #scheduleDecision(): void {
    const { clock, electionTimeoutMs, isConnected, hasHadLeader } = this.#options;
    this.#isDecisionPending = true;
    const decisionTimer = clock.after(Math.max(PEER_WAIT_MS, LEADER_LOSS_TIMEOUTS * electionTimeoutMs), () => {
      this.#isDecisionPending = false;
      if (this.#hasLeader || (hasHadLeader() && !this.#lacksMajority(isConnected))) this.#rejectReports();
      else this.#confirmRemoval();
    });
    clock.after(LEADER_LOSS_TIMEOUTS * electionTimeoutMs, () => {
      if (!this.#hasLeader) return;
      decisionTimer.cancel();
      this.#isDecisionPending = false;
      this.#rejectReports();
    });
  }

  #confirmRemoval(): void {
    this.#options.onRemoved([...this.#reporters]);
  }

  /** Whether there is a leader. A removed member loses its leader within a few election timeouts. */
  get #hasLeader(): boolean {
    return this.#options.raft.status().leader !== NO_NODE;
  }

  #rejectReports(): void {
    const ids = [...this.#reporters];
    this.#options.logger.warn(
      "a peer reports this member as removed, but the majority does not. If that peer was bootstrapped again " +
        "or started with --force-new-cluster, stop it, remove its data directory, and add it as a new member",
      { "remote-peer-ids": ids.map(hexId) },
    );
    if (this.#hasLeader) for (const id of ids) this.#refutedReporters.add(id);
    this.#reporters.clear();
    this.#unconfirmedReporters.clear();
    this.#saveDispute();
  }

  #saveDispute(): void {
    this.#options.onDisputed({ unconfirmed: [...this.#unconfirmedReporters], refuted: [...this.#refutedReporters] });
  }

  /**
   * Checks whether this member lacks a majority among the voters that pass `isCounted` and have not reported its
   * removal.
   */
  #lacksMajority(isCounted: (id: NodeId) => boolean): boolean {
    return lacksQuorum(
      this.#options.raft,
      (id) => !this.#reporters.has(id) && !this.#refutedReporters.has(id) && isCounted(id),
    );
  }
}
