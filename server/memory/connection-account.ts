import { Ledger } from "./ledger.ts";
import { MAX_SILENCE_WEIGHT, MIN_PROGRESS_BYTES } from "./limits.ts";

/** The view of a connection that its account needs. */
export interface ClientLink {
  readonly host: string;
  /** The total bytes received from the client, and sent to it. */
  receivedBytes(): number;
  sentBytes(): number;
  /** Runs before each poll. A transport that does not report changes of its buffers calls `setBuffered` here. */
  refresh?(): void;
  close(): void;
}

/** Tracks the memory that a member holds for one connection, and whether the client makes progress. */
export class ConnectionAccount {
  readonly link: ClientLink;
  readonly ledger: Ledger;
  readonly hostLedger: Ledger;
  isClosed = false;
  /** The number of consecutive polls in which the client had responses to read and read none. */
  stalledPolls = 0;
  /** The bytes of responses in the transport's buffers. */
  unsentBytes = 0;
  readonly #onChange: (heldBytes: number, responseBytes: number) => void;
  #unparsedBytes = 0;
  /** The number of consecutive polls in which the client neither sent nor read data. */
  #silentPolls = 0;
  #sentBytes = 0;
  #receivedBytes = 0;

  constructor(link: ClientLink, hostLedger: Ledger, onChange: (heldBytes: number, responseBytes: number) => void) {
    this.link = link;
    this.hostLedger = hostLedger;
    this.ledger = new Ledger(hostLedger);
    this.#onChange = onChange;
  }

  /** Among the connections of a host, the one with the highest score is evicted first. */
  get evictionScore(): number {
    const isSending = this.link.receivedBytes() - this.#receivedBytes >= MIN_PROGRESS_BYTES;
    return this.ledger.heldBytes * (isSending ? 1 : Math.min(1 + this.#silentPolls, MAX_SILENCE_WEIGHT));
  }

  /**
   * Adjusts the connection's totals. `chargedBytes` is the change in allocated memory. `responseBytes` is the change in
   * memory that is used or reserved for unsent responses.
   */
  add(heldBytes: number, responseBytes: number): void {
    if (this.isClosed || (heldBytes === 0 && responseBytes === 0)) return;
    this.ledger.add(heldBytes, responseBytes);
    this.#onChange(heldBytes, responseBytes);
  }

  /** Sets what the transport buffers: unsent responses, and input that does not belong to a call yet. */
  setBuffered(unsentBytes: number, unparsedBytes: number): void {
    const unsentDelta = unsentBytes - this.unsentBytes;
    const unparsedDelta = unparsedBytes - this.#unparsedBytes;
    this.unsentBytes = unsentBytes;
    this.#unparsedBytes = unparsedBytes;
    this.add(unsentDelta + unparsedDelta, unsentDelta);
  }

  /** Checks whether the client has made progress since the last poll. */
  poll(): void {
    const [sentBytes, receivedBytes] = [this.link.sentBytes(), this.link.receivedBytes()];
    const isReading = sentBytes - this.#sentBytes >= MIN_PROGRESS_BYTES;
    const isSending = receivedBytes - this.#receivedBytes >= MIN_PROGRESS_BYTES;
    if (isReading) this.#sentBytes = sentBytes;
    if (isSending) this.#receivedBytes = receivedBytes;
    this.stalledPolls = isReading || this.unsentBytes === 0 ? 0 : this.stalledPolls + 1;
    this.#silentPolls = isReading || isSending ? 0 : this.#silentPolls + 1;
  }

  /** Releases everything. A closed account ignores further changes. */
  close(): void {
    this.add(0 - this.ledger.heldBytes, 0 - this.ledger.responseBytes);
    this.isClosed = true;
  }
}
