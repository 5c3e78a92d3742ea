import { hexId, type NodeId } from "../../lib/base/ids.ts";
import type { Clock } from "../../lib/ports/clock.ts";
import type { Logger } from "../../lib/ports/logger.ts";
import type { NetworkMetrics } from "./network-metrics.ts";

/** The maximum number of distinct failure reasons that are logged while a peer is unreachable. */
const MAX_LOGGED_REASONS = 16;

export interface PeerStatusOptions {
  readonly peerId: NodeId;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly metrics: NetworkMetrics;
}

/**
 * Tracks whether a peer is active, which means reachable, and since when. The peer always counts as active while a
 * stream that this member dialed is open.
 */
export class PeerStatus {
  readonly #options: PeerStatusOptions;
  #openStreams = 0;
  #activeSinceMs: number | undefined;
  /** The reasons that have been logged since the peer was last active. */
  readonly #loggedReasons = new Set<string>();

  constructor(options: PeerStatusOptions) {
    this.#options = options;
  }

  get activeSinceMs(): number | undefined {
    return this.#activeSinceMs;
  }

  /** Records that a stream from the peer has opened. Call the returned function when it closes. */
  onStreamOpened(): (reason: string) => void {
    this.#openStreams++;
    this.markActive();
    return (reason) => {
      this.#openStreams--;
      this.recordFailure(reason);
    };
  }

  /** Records a successful exchange with the peer. */
  markActive(): void {
    if (this.#activeSinceMs !== undefined) return;
    const { peerId, clock, logger, metrics } = this.#options;
    this.#activeSinceMs = clock.monotonicMs();
    this.#loggedReasons.clear();
    metrics.connected(peerId);
    logger.info("peer became active", { "peer-id": hexId(peerId) });
  }

  /**
   * Records a failure to reach the peer, and marks the peer as inactive unless a stream is open. While the peer stays
   * inactive, each reason is logged at most once.
   */
  recordFailure(reason: string): void {
    const { peerId, logger, metrics } = this.#options;
    const fields = { "peer-id": hexId(peerId), error: reason };
    if (this.#openStreams > 0) {
      logger.debug("failed to reach peer on one of its channels", fields);
    } else if (this.#activeSinceMs !== undefined) {
      this.#activeSinceMs = undefined;
      metrics.disconnected(peerId);
      logger.warn("peer became inactive (message send to peer failed)", fields);
    } else if (!this.#loggedReasons.has(reason) && this.#loggedReasons.size < MAX_LOGGED_REASONS) {
      logger.warn("failed to reach peer", fields);
    }
    if (this.#loggedReasons.size < MAX_LOGGED_REASONS) this.#loggedReasons.add(reason);
  }
}
