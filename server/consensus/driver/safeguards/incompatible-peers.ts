import { hexId, type NodeId } from "../../../lib/base/ids.ts";
import type { Logger } from "../../../lib/ports/logger.ts";
import type { RemovalListener } from "../../../lib/ports/log.ts";
import type { DataMismatch } from "../../../lib/ports/peer-handlers.ts";
import type { RawNode } from "../../raft/raw-node.ts";
import type { ElectionHold } from "./election-hold.ts";
import { lacksQuorum } from "./lacks-quorum.ts";

export interface IncompatiblePeersOptions {
  readonly raft: Pick<RawNode, "status">;
  readonly logger: Logger;
  readonly listener: Pick<RemovalListener, "onOriginMismatch" | "onSuperseded">;
  /**
   * Whether this data directory may have been created in place of a lost one. That is possible on the member's first
   * start, or if a marker file records an earlier report that the cluster continued without this member.
   */
  readonly mayBeSuperseded: boolean;
  readonly electionHold: Pick<ElectionHold, "holdUntilExit">;
}

const MISMATCH_MESSAGES: Readonly<Record<Exclude<DataMismatch, "rejoin-pending">, string>> = {
  origin:
    "a peer started from different initial data than this member; check that the same snapshot was restored " +
    "on every member",
  "peer-lost-disk":
    "ignoring a peer that returned with a different disk and has lost writes that it acknowledged. If the " +
    "writes that it has accepted since are not needed, empty its data directory and start it with " +
    "--initial-cluster-state=existing. If it was restored to replace this cluster, stop this member",
  "self-lost-disk":
    "a peer ignores this member because it knows it with a different disk; if that disk was lost, the peer " +
    "may still hold its data",
  superseded:
    "a peer knows this member with a different disk, and its cluster is running without this member. If this " +
    "member is serving too, decide which data to keep and stop the other side. Otherwise, empty this " +
    "member's data directory and start it with --initial-cluster-state=existing",
  diverged:
    "ignoring a peer whose history has diverged: it has different writes at the same index. Members may have " +
    "been started from older copies of their data directories. Back up both sides and decide which data to " +
    "keep, then rejoin the other members with empty data directories",
  "duplicate-peer":
    "ignoring a second process that claims the ID of a running member; unless that member has just " +
    "restarted, a copy of its data directory is in use and must be stopped",
  "duplicate-self":
    "a peer ignores this process because another process responds at this member's peer URLs. Unless this " +
    "member has just restarted, its data directory is a copy: stop this process, and start new members with " +
    "an empty data directory",
};

const MAJORITY_LOST_DISKS_MESSAGE =
  "a majority of members have lost their disks, and this member still holds the cluster's data. Back up " +
  "all data directories and stop the other members. Then start this member with --force-new-cluster and " +
  "add the others again with empty data directories. This discards any writes that they have accepted since";

/** After this many mismatches, only those of current members are reported, because an unknown peer can use any ID. */
const MAX_REPORTED_MISMATCHES = 100;

/**
 * Tracks peers whose data is incompatible with this member's, and logs each mismatch once. The transport drops messages
 * to and from these peers.
 */
export class IncompatiblePeers {
  readonly #options: IncompatiblePeersOptions;
  /** The pairs of peer and mismatch that have been reported. */
  readonly #reported = new Set<string>();
  /** Peers whose logs began with different data. */
  readonly #peersWithOtherOrigin = new Set<NodeId>();
  readonly #peersWithLostDisk = new Set<NodeId>();
  /** Peers whose cluster has continued without this member. */
  readonly #supersedingPeers = new Set<NodeId>();

  constructor(options: IncompatiblePeersOptions) {
    this.#options = options;
  }

  report(peer: NodeId, mismatch: DataMismatch): void {
    if (mismatch === "rejoin-pending") return;
    const key = `${hexId(peer)} ${mismatch}`;
    if (this.#reported.has(key)) return;
    // The reports about past members must not keep a current member's mismatch from being handled.
    if (this.#reported.size >= MAX_REPORTED_MISMATCHES && !this.#isInConfiguration(peer)) return;
    this.#reported.add(key);
    const { raft, logger, listener } = this.#options;
    logger.error(MISMATCH_MESSAGES[mismatch], { "remote-peer-id": hexId(peer) });
    if (mismatch === "peer-lost-disk") this.#onPeerLostDisk(peer);
    if (mismatch === "superseded") this.#onSuperseded(peer);
    if (mismatch !== "origin") return;
    this.#peersWithOtherOrigin.add(peer);
    listener.onOriginMismatch(lacksQuorum(raft, (id) => !this.#peersWithOtherOrigin.has(id)));
  }

  /**
   * Decides whether to accept a peer's report that the cluster has continued without this member. A single peer may
   * have been started with --force-new-cluster. Reports from peers in this member's configuration are therefore
   * accepted only when the remaining voters are not a majority.
   *
   * A report from a peer outside the configuration is accepted immediately. Such a peer belongs to a cluster that this
   * member's log has no record of, as happens when an initial member bootstraps a second time.
   */
  #onSuperseded(peer: NodeId): void {
    const { raft, mayBeSuperseded, electionHold, listener } = this.#options;
    if (!mayBeSuperseded) return;
    this.#supersedingPeers.add(peer);
    if (this.#isInConfiguration(peer) && !lacksQuorum(raft, (id) => !this.#supersedingPeers.has(id))) return;
    electionHold.holdUntilExit();
    listener.onSuperseded([...this.#supersedingPeers]);
  }

  #isInConfiguration(peer: NodeId): boolean {
    const { incoming, outgoing, learners, learnersNext } = this.#options.raft.status().configuration;
    return [incoming, outgoing, learners, learnersNext].some((ids) => ids.has(peer));
  }

  #onPeerLostDisk(peer: NodeId): void {
    const { raft, logger } = this.#options;
    const hasQuorumLostData = (): boolean => lacksQuorum(raft, (id) => !this.#peersWithLostDisk.has(id));
    const hadQuorumLostData = hasQuorumLostData();
    this.#peersWithLostDisk.add(peer);
    if (!hadQuorumLostData && hasQuorumLostData()) logger.error(MAJORITY_LOST_DISKS_MESSAGE);
  }
}
