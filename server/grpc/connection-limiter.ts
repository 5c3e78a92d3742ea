import type { Socket } from "node:net";
import { underlyingSocket } from "./underlying-socket.ts";

/** The connections that the callers of some ports may have at a time; more are hung up on. */
export class ConnectionLimiter {
  readonly max: number;
  readonly #onFull: () => void;
  /** Where somebody is preferred: the others, in the order in which they came. */
  readonly #untrusted: Set<Socket> | undefined;
  #open = 0;
  #isFull = false;

  /**
   * `onFull` runs when the first of many is turned away. With `prefersTrusted` that is not the one who comes, but whoever has
   * been there longest without `trust`: silent strangers keep nobody out.
   */
  constructor(max: number, onFull: () => void, { prefersTrusted = false } = {}) {
    this.max = max;
    this.#onFull = onFull;
    if (prefersTrusted) this.#untrusted = new Set();
  }

  /** Whether there was room; it is given back when the connection is closed. */
  admit(socket: Socket): boolean {
    if (this.#open >= this.max) {
      if (!this.#isFull) this.#onFull();
      this.#isFull = true;
      if (!this.#evictOldestUntrusted()) return false;
    }
    this.#open++;
    this.#untrusted?.add(socket);
    socket.once("close", () => {
      this.#untrusted?.delete(socket);
      this.#open--;
      if (this.#open < this.max / 2) this.#isFull = false;
    });
    return true;
  }

  /** Who is on the other side has shown that it belongs here. */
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
