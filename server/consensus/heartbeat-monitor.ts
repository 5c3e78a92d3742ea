import type { NodeId } from "../base/ids.ts";
import type { Clock } from "../ports/clock.ts";
import { MessageType, type Message } from "../proto/raft-message.ts";

/** Detects late heartbeats of the leader, which indicate an overloaded event loop or disk. */
export class HeartbeatMonitor {
  readonly #limitMs: number;
  readonly #onLate: () => void;
  readonly #lastSentMsByPeer = new Map<NodeId, number>();

  /** A heartbeat is late if the previous one was sent more than two ticks ago, as in etcd's timeout detector. */
  constructor(tickMs: number, onLate: () => void) {
    this.#limitMs = 2 * tickMs;
    this.#onLate = onLate;
  }

  onSending(message: Message, clock: Pick<Clock, "monotonicMs">): void {
    if (message.type !== MessageType.Heartbeat) return;
    const sentMs = clock.monotonicMs();
    const previousMs = this.#lastSentMsByPeer.get(message.to);
    this.#lastSentMsByPeer.set(message.to, sentMs);
    if (previousMs !== undefined && sentMs - previousMs > this.#limitMs) this.#onLate();
  }

  /** Clears the send times. After a change of role or leader, no heartbeat is due. */
  reset(): void {
    this.#lastSentMsByPeer.clear();
  }
}
