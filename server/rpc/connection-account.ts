/** Fewer bytes are no progress: pings move some, too. */
const LEAST_PROGRESS_BYTES = 4096;
/** How many times more the bytes of a silent connection weigh than those of a busy one. */
const MAX_SILENCE_WEIGHT = 20;

/** A connection, as far as its account needs it. */
export interface ClientLink {
  readonly host: string;
  /** Bytes that have come from the client so far, and that have left for it. */
  receivedBytes(): number;
  sentBytes(): number;
  cut(): void;
}

/** What a connection, a host or a member holds, in whole bytes. */
export class Totals {
  /** In memory now. */
  heldBytes = 0;
  /** Answers that are unsent, or that room is reserved for. */
  answerBytes = 0;
  readonly #parent: Totals | undefined;
  #childrenWithAnswers = 0;

  constructor(parent?: Totals) {
    this.#parent = parent;
  }

  add(heldBytes: number, answerBytes: number): void {
    const hadAnswers = this.answerBytes > 0;
    this.heldBytes += heldBytes;
    this.answerBytes += answerBytes;
    if (!this.#parent) return;
    if (hadAnswers !== this.answerBytes > 0) this.#parent.#childrenWithAnswers += hadAnswers ? -1 : 1;
    this.#parent.add(heldBytes, answerBytes);
  }

  /** Its part of what it shares equally with those siblings that hold answers. */
  shareOf(bytes: number): number {
    return this.#parent ? bytes / (this.#parent.#childrenWithAnswers + (this.answerBytes > 0 ? 0 : 1)) : bytes;
  }
}

/** What a member holds for one connection, and whether its client makes progress. */
export class ConnectionAccount {
  readonly link: ClientLink;
  readonly totals: Totals;
  readonly hostTotals: Totals;
  isClosed = false;
  /** For how many looks answers have been waiting and none has been taken. */
  stalledLooks = 0;
  /** Answers that wait for the client. */
  unsentBytes = 0;
  readonly #onChange: (heldBytes: number, answerBytes: number) => void;
  #unparsedBytes = 0;
  #silentLooks = 0;
  #sentBytes = 0;
  #receivedBytes = 0;

  constructor(link: ClientLink, hostTotals: Totals, onChange: (heldBytes: number, answerBytes: number) => void) {
    this.link = link;
    this.hostTotals = hostTotals;
    this.totals = new Totals(hostTotals);
    this.#onChange = onChange;
  }

  /** Of a host's connections, the one with the greatest burden is cut first. */
  get burden(): number {
    const isSending = this.link.receivedBytes() - this.#receivedBytes >= LEAST_PROGRESS_BYTES;
    return this.totals.heldBytes * (isSending ? 1 : Math.min(1 + this.#silentLooks, MAX_SILENCE_WEIGHT));
  }

  add(heldBytes: number, answerBytes: number): void {
    if (this.isClosed || (heldBytes === 0 && answerBytes === 0)) return;
    this.totals.add(heldBytes, answerBytes);
    this.#onChange(heldBytes, answerBytes);
  }

  /** What the transport has in its buffers now: answers, and input that belongs to no call yet. */
  setBuffered(unsentBytes: number, unparsedBytes: number): void {
    const moreUnsent = unsentBytes - this.unsentBytes;
    const moreUnparsed = unparsedBytes - this.#unparsedBytes;
    this.unsentBytes = unsentBytes;
    this.#unparsedBytes = unparsedBytes;
    this.add(moreUnsent + moreUnparsed, moreUnsent);
  }

  /** Sees whether the client has made progress since the last look. */
  look(): void {
    const [sentBytes, receivedBytes] = [this.link.sentBytes(), this.link.receivedBytes()];
    const isTaking = sentBytes - this.#sentBytes >= LEAST_PROGRESS_BYTES;
    const isSending = receivedBytes - this.#receivedBytes >= LEAST_PROGRESS_BYTES;
    if (isTaking) this.#sentBytes = sentBytes;
    if (isSending) this.#receivedBytes = receivedBytes;
    this.stalledLooks = isTaking || this.unsentBytes === 0 ? 0 : this.stalledLooks + 1;
    this.#silentLooks = isTaking || isSending ? 0 : this.#silentLooks + 1;
  }

  /** Gives back everything; nothing is counted from now on. */
  close(): void {
    this.add(0 - this.totals.heldBytes, 0 - this.totals.answerBytes);
    this.isClosed = true;
  }
}
