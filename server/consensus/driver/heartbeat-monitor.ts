import { goDurationText } from "../../lib/base/go-duration.ts";
import { hexId, type NodeId } from "../../lib/base/ids.ts";
import type { Clock } from "../../lib/ports/clock.ts";
import type { Logger } from "../../lib/ports/logger.ts";
import { MessageType, type Message } from "../../lib/proto/raft-message.ts";
import type { LogStats } from "./log-stats.ts";

/** Counts and logs late heartbeats of the leader. They never wait for the disk, so they indicate a delayed event loop. */
export class HeartbeatMonitor {
  readonly #tickMs: number;
  readonly #stats: LogStats;
  readonly #logger: Logger;
  readonly #lastSentMsByPeer = new Map<NodeId, number>();

  /** A heartbeat is late if the previous one was sent more than two ticks ago, as in etcd's timeout detector. */
  constructor(tickMs: number, stats: LogStats, logger: Logger) {
    this.#tickMs = tickMs;
    this.#stats = stats;
    this.#logger = logger;
  }

  onSending(message: Message, clock: Pick<Clock, "monotonicMs">): void {
    if (message.type !== MessageType.Heartbeat) return;
    const sentMs = clock.monotonicMs();
    const previousMs = this.#lastSentMsByPeer.get(message.to);
    this.#lastSentMsByPeer.set(message.to, sentMs);
    const limitMs = 2 * this.#tickMs;
    if (previousMs === undefined || sentMs - previousMs <= limitMs) return;
    this.#stats.lateHeartbeats++;
    // The text is etcd's, including its guess at the cause, because alerts search for it.
    this.#logger.warn(
      "leader failed to send out heartbeat on time; took too long, leader is overloaded likely from slow disk",
      {
        to: hexId(message.to),
        "heartbeat-interval": goDurationText(this.#tickMs),
        "expected-duration": goDurationText(limitMs),
        "exceeded-duration": goDurationText(sentMs - previousMs - limitMs),
      },
    );
  }

  /** Clears the send times. After a change of role or leader, no heartbeat is due. */
  reset(): void {
    this.#lastSentMsByPeer.clear();
  }
}
