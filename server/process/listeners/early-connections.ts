import type { Socket } from "node:net";
import { hasInputEnded } from "../../api/grpc/listener/input-ended.ts";
import { after } from "../../lib/timers/after.ts";

/** How often waiting connections are checked for clients that have disconnected. */
const SWEEP_INTERVAL_MS = 1000;

/**
 * Holds connections that arrive before the member starts serving. The wait lasts as long as there is no quorum, so a
 * periodic sweep closes the sockets of clients, such as probes, that have disconnected in the meantime.
 */
export class EarlyConnections {
  readonly #waiting = new Map<Socket, () => void>();
  #isStarted = false;
  #isSweepScheduled = false;

  /** Calls `serve` once `start` has been called, unless the client disconnects before that. */
  add(socket: Socket, serve: () => void): void {
    if (this.#isStarted) return serve();
    this.#waiting.set(socket, serve);
    this.#scheduleSweep();
  }

  start(): void {
    this.#isStarted = true;
    for (const serve of this.#waiting.values()) serve();
    this.#waiting.clear();
  }

  #scheduleSweep(): void {
    if (this.#isSweepScheduled || this.#waiting.size === 0) return;
    this.#isSweepScheduled = true;
    after(SWEEP_INTERVAL_MS, () => this.#sweep(), { keepsAlive: false });
  }

  #sweep(): void {
    this.#isSweepScheduled = false;
    for (const socket of this.#waiting.keys()) {
      if (!socket.destroyed && !hasInputEnded(socket)) continue;
      this.#waiting.delete(socket);
      socket.destroy();
    }
    this.#scheduleSweep();
  }
}
