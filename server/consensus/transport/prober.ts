import { hexId, type NodeId } from "../../lib/base/ids.ts";
import type { Clock, Timer } from "../../lib/ports/clock.ts";
import type { Logger } from "../../lib/ports/logger.ts";
import type { NetworkMetrics } from "./network-metrics.ts";
import type { PeerClient } from "./peer-client.ts";
import type { UrlPicker } from "./url-picker.ts";

/** The probe interval, as in etcd. */
export const PROBE_INTERVAL_MS = 4000;
/** A larger difference between the clocks of two members is logged as a warning. */
const MAX_CLOCK_DIFFERENCE_MS = 1000;

export interface ProberOptions {
  readonly peerId: NodeId;
  readonly urls: UrlPicker;
  readonly client: PeerClient;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly metrics: NetworkMetrics;
  /** Checks whether the peer is known to be reachable. */
  readonly isReachable: () => boolean;
}

/** Polls a peer's /raft/probing endpoint to measure the round-trip time and the clock drift. */
export class Prober {
  readonly #options: ProberOptions;
  readonly #timer: Timer;
  #isProbing = false;

  constructor(options: ProberOptions) {
    this.#options = options;
    this.#timer = options.clock.every(PROBE_INTERVAL_MS, () => {
      if (!this.#isProbing && options.isReachable()) void this.#probe();
    });
  }

  close(): void {
    this.#timer.cancel();
  }

  async #probe(): Promise<void> {
    const { peerId, urls, client, clock, logger, metrics } = this.#options;
    this.#isProbing = true;
    const startMs = clock.monotonicMs();
    try {
      const request = { method: "GET", url: urls.pick(), path: "/raft/probing", headers: {} } as const;
      const { status, body } = await client.call({ ...request, timeoutMs: PROBE_INTERVAL_MS, isIdempotent: true });
      const peerTimeMs = status === 200 ? parsePeerTimeMs(body.toString("utf8")) : undefined;
      if (peerTimeMs === undefined) return;
      const roundTripMs = clock.monotonicMs() - startMs;
      metrics.roundTrip(peerId, roundTripMs / 1000);
      const differenceMs = Math.abs(clock.unixMs() - roundTripMs / 2 - peerTimeMs);
      if (differenceMs > MAX_CLOCK_DIFFERENCE_MS) {
        logger.warn("prober found high clock drift", {
          "remote-peer-id": hexId(peerId),
          "clock-drift": `${String(Math.round(differenceMs))}ms`,
          rtt: `${roundTripMs.toFixed(3)}ms`,
        });
      }
    } catch {
      // The streams detect and report an unreachable peer.
    } finally {
      this.#isProbing = false;
    }
  }
}

function parsePeerTimeMs(body: string): number | undefined {
  const now = /"Now":"([^"]+)"/.exec(body)?.[1];
  const ms = now === undefined ? Number.NaN : Date.parse(now);
  return Number.isNaN(ms) ? undefined : ms;
}
