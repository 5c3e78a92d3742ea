/**
 * The memory totals of a connection, a client host or the whole member. Ledgers form a tree of those three levels, and
 * every change is also added to the parent ledger.
 */
export class Ledger {
  /** All bytes that are already allocated, including unsent responses. */
  chargedBytes = 0;
  /** The bytes of unsent responses, plus the bytes reserved for responses that are being built. */
  responseBytes = 0;
  readonly #parent: Ledger | undefined;
  #childrenWithResponses = 0;

  constructor(parent?: Ledger) {
    this.#parent = parent;
  }

  add(chargedBytes: number, responseBytes: number): void {
    const hadResponses = this.responseBytes > 0;
    this.chargedBytes += chargedBytes;
    this.responseBytes += responseBytes;
    if (!this.#parent) return;
    if (hadResponses !== this.responseBytes > 0) this.#parent.#childrenWithResponses += hadResponses ? -1 : 1;
    this.#parent.add(chargedBytes, responseBytes);
  }

  /**
   * Returns this ledger's share when `bytes` are divided equally among this ledger and those of its siblings that have
   * response bytes.
   */
  shareOf(bytes: number): number {
    return this.#parent ? bytes / (this.#parent.#childrenWithResponses + (this.responseBytes > 0 ? 0 : 1)) : bytes;
  }
}
