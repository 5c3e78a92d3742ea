/** The bytes that a connection, a host or the whole member uses. Every change is also added to the parent ledger. */
export class Ledger {
  /** Everything that is allocated. */
  heldBytes = 0;
  /** Responses that are unsent, and reservations for responses. */
  responseBytes = 0;
  readonly #parent: Ledger | undefined;
  #childrenWithResponses = 0;

  constructor(parent?: Ledger) {
    this.#parent = parent;
  }

  add(heldBytes: number, responseBytes: number): void {
    const hadResponses = this.responseBytes > 0;
    this.heldBytes += heldBytes;
    this.responseBytes += responseBytes;
    if (!this.#parent) return;
    if (hadResponses !== this.responseBytes > 0) this.#parent.#childrenWithResponses += hadResponses ? -1 : 1;
    this.#parent.add(heldBytes, responseBytes);
  }

  /** Divides `bytes` equally among this ledger and those of its siblings that hold responses. */
  shareOf(bytes: number): number {
    return this.#parent ? bytes / (this.#parent.#childrenWithResponses + (this.responseBytes > 0 ? 0 : 1)) : bytes;
  }
}
