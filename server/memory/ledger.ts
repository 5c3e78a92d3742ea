/** The bytes that a connection, a host or the whole member uses. Every change is also added to the parent ledger. */
export class Ledger {
  /** Everything that is allocated. */
  chargedBytes = 0;
  /** Responses that are unsent, and reservations for responses. */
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

  /** Divides `bytes` equally among this ledger and those of its siblings that hold responses. */
  shareOf(bytes: number): number {
    return this.#parent ? bytes / (this.#parent.#childrenWithResponses + (this.responseBytes > 0 ? 0 : 1)) : bytes;
  }
}
