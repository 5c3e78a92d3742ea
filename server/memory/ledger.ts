/**
 * The memory totals of a connection, a client host or the whole member. Ledgers form a tree of those three levels, and
 * every change is also added to the parent ledger.
 */
export class Ledger {
  /** All bytes that are already allocated, including unsent responses. */
  chargedBytes = 0;
  /** The bytes of unsent responses, plus the bytes reserved for responses that are being built. */
  responseBytes = 0;
  /** The part of the charged bytes that stays while a client is idle: its connections, streams and watchers. */
  standingBytes = 0;
  /** The bytes that are reserved for requests in progress. `RequestBudget` sets them for connections and hosts. */
  requestBytes = 0;
  readonly #parent: Ledger | undefined;
  #childrenWithResponses = 0;

  constructor(parent?: Ledger) {
    this.#parent = parent;
  }

  /** The rest of the charged bytes: requests, responses and handshakes. */
  get transitBytes(): number {
    return this.chargedBytes - this.standingBytes;
  }

  add(chargedBytes: number, responseBytes: number, standingBytes: number): void {
    const hadResponses = this.responseBytes > 0;
    this.chargedBytes += chargedBytes;
    this.responseBytes += responseBytes;
    this.standingBytes += standingBytes;
    if (!this.#parent) return;
    if (hadResponses !== this.responseBytes > 0) this.#parent.#childrenWithResponses += hadResponses ? -1 : 1;
    this.#parent.add(chargedBytes, responseBytes, standingBytes);
  }

  /**
   * Returns this ledger's share when `bytes` are divided equally among this ledger and those of its siblings that have
   * response bytes.
   */
  shareOf(bytes: number): number {
    return this.#parent ? bytes / (this.#parent.#childrenWithResponses + (this.responseBytes > 0 ? 0 : 1)) : bytes;
  }
}
