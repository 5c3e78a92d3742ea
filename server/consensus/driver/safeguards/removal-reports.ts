import { hexId, NO_NODE, type NodeId } from "../../../lib/base/ids.ts";
import type { Clock } from "../../../lib/ports/clock.ts";
import type { RemovalListener } from "../../../lib/ports/log.ts";
import type { Logger } from "../../../lib/ports/logger.ts";
import type { RawNode } from "../../raft/raw-node.ts";
import type { ElectionHold } from "./election-hold.ts";
import { lacksQuorum } from "./lacks-quorum.ts";

/** How long to wait for unreachable peers. By then their streams have either opened or timed out. */
const PEER_WAIT_MS = 5000;
/**
 * The number of election timeouts after which a removed member has certainly lost its leader. The leader sent its last
 * heartbeat before the removal was reported.
 */
const LEADER_LOSS_TIMEOUTS = 3;

export interface RemovalReportsOptions {
  readonly raft: Pick<RawNode, "status">;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly isConnected: (id: NodeId) => boolean;
  readonly electionTimeoutMs: number;
  /** Checks whether this member has had a leader since it started. */
  readonly hasHadLeader: () => boolean;
  /**
   * The peers whose reports were refuted before this process started. A report is refuted if the cluster continues to
   * work with this member.
   */
  readonly refuted: readonly NodeId[];
  readonly electionHold: Pick<ElectionHold, "holdUntilExit">;
  readonly listener: Pick<RemovalListener, "onRemoved" | "onRemovalDisputed">;
}

/**
 * Decides whether to accept reports from peers that this member was removed.
 *
 * A single peer may have been started with --force-new-cluster. That peer has removed the other members in its own
 * diverged history, under the same cluster ID. A working majority must not exit because of such a peer. Reports are
 * therefore accepted only if the remaining voters are not a majority.
 *
 * If this member still has a leader some time after a report, the report is refuted, and later reports from that peer
 * are ignored. Otherwise they could be accepted when this member lacks a leader for another reason, such as a restart
 * of another member, or a power outage after which that peer starts first.
 *
 * Members that were down during their removal are a different case. They must not form a second cluster from the old
 * majority. A member that has had no leader since it started therefore does not campaign while a report is pending, and
 * accepts the report if no leader appears.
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
   * Clears the unconfirmed reports, because a leader was elected after they were made. Later reports from the same
   * peers still count.
   */
  onLeader(): void {
    if (this.#unconfirmedReporters.size === 0) return;
    this.#unconfirmedReporters.clear();
    this.#saveDispute();
  }

  /**
   * Stops ignoring a peer's reports after the peer has rejoined this cluster with an empty disk. The peer has lost the
   * diverged history that caused its wrong report.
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
    this.#options.electionHold.holdUntilExit();
    this.#options.listener.onRemoved([...this.#reporters]);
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
    this.#options.listener.onRemovalDisputed({
      unconfirmed: [...this.#unconfirmedReporters],
      refuted: [...this.#refutedReporters],
    });
  }

  /**
   * Checks whether this member and its supporters are too few for a majority. A supporter is a voter that passes
   * `isCounted` and has no pending or refuted report of this member's removal.
   */
  #lacksMajority(isCounted: (id: NodeId) => boolean): boolean {
    return lacksQuorum(
      this.#options.raft,
      (id) => !this.#reporters.has(id) && !this.#refutedReporters.has(id) && isCounted(id),
    );
  }
}
