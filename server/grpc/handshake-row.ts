import type { Socket } from "node:net";
import { Fifo } from "../base/fifo.ts";

/** Those who have hung up meanwhile take no turn of their own; so many go at once. */
const MAX_GONE = 1000;

interface Waiting {
  readonly socket: Socket;
  readonly begin: () => void;
}

/**
 * The TLS handshakes of a port, one step in a turn of the event loop. Each costs a signature, 2 to 20 ms of OpenSSL's time, and whoever
 * asks for it needs neither a certificate nor any work of its own. Hosts have their turns one after the other: one with a thousand
 * connections does not keep out the rest.
 */
export class HandshakeRow {
  /** By host, in the order of their turns. */
  readonly #waiting = new Map<string, Fifo<Waiting>>();
  #isDue = false;

  /** Resolves when the handshake of a connection may begin or go on; never if it is closed before. */
  turn(socket: Socket): Promise<void> {
    return new Promise((resolve) => {
      const host = socket.remoteAddress ?? "";
      let row = this.#waiting.get(host);
      if (!row) this.#waiting.set(host, (row = new Fifo()));
      row.push({ socket, begin: resolve });
      this.#wake();
    });
  }

  #wake(): void {
    if (this.#isDue || this.#waiting.size === 0) return;
    this.#isDue = true;
    setImmediate(() => {
      this.#isDue = false;
      for (let gone = 0; gone < MAX_GONE; gone++) {
        const next = this.#next();
        if (next?.socket.destroyed === true) continue;
        next?.begin();
        break;
      }
      this.#wake();
    });
  }

  #next(): Waiting | undefined {
    const [entry] = this.#waiting;
    if (!entry) return undefined;
    const [host, row] = entry;
    const next = row.take();
    this.#waiting.delete(host);
    if (row.length > 0) this.#waiting.set(host, row);
    return next;
  }
}
