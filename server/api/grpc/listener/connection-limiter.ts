import type { Socket } from "node:net";
import { underlyingSocket } from "./underlying-socket.ts";

/** Limits the number of concurrent connections to a group of ports. Excess connections are closed. */
export class ConnectionLimiter {
  readonly max: number;
  readonly #onFull: () => void;
  /** The connections that have not been passed to `trust`, oldest first. Undefined unless `prefersTrusted` is set. */
  readonly #untrusted: Set<Socket> | undefined;
  #openCount = 0;
  #isFull = false;

  /**
   * `onFull` runs when a new connection first exceeds the limit. It can run again once fewer than half of the slots
   * have been in use. With `prefersTrusted`, the limiter closes the oldest untrusted connection instead of the new one,
   * so that idle unauthenticated clients cannot lock others out.
   */
  constructor(max: number, onFull: () => void, { prefersTrusted = false } = {}) {
    this.max = max;
    this.#onFull = onFull;
    if (prefersTrusted) this.#untrusted = new Set();
  }

  /** Reserves a slot for a connection until it closes. Returns false if no slot is available. */
  admit(socket: Socket): boolean {
    if (this.#openCount >= this.max) {
      if (!this.#isFull) this.#onFull();
      this.#isFull = true;
      if (!this.#evictOldestUntrusted()) return false;
    }
    this.#openCount++;
    this.#untrusted?.add(socket);
    socket.once("close", () => {
      this.#untrusted?.delete(socket);
      this.#openCount--;
      if (this.#openCount < this.max / 2) this.#isFull = false;
    });
    return true;
  }

  /** Marks a connection as trusted, so that it is never evicted. */
  trust(socket: Socket): void {
    this.#untrusted?.delete(underlyingSocket(socket));
  }

  #evictOldestUntrusted(): boolean {
    const [oldest] = this.#untrusted ?? [];
    if (!oldest) return false;
    this.#untrusted?.delete(oldest);
    oldest.destroy();
    return true;
  }
}
