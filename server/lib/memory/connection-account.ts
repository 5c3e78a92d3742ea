import { MIN_PROGRESS_BYTES, STALL_POLLS } from "./client-limits.ts";
import { Holding, HostHolding, type HoldingConnection, type Share } from "./share.ts";
import type { ClientLink } from "./transport.ts";

/** The side of `ClientMemory` that its accounts use. */
export interface AccountOwner {
  readonly requests: Share;
  readonly events: Share;
  readonly responses: Share;
  readonly pollCount: number;
  requestPoll(account: ConnectionAccount): void;
  addInput(bytes: number): void;
  addStanding(bytes: number): void;
  limitOutput(): void;
}

/** The open connections of one client host, oldest first, and their totals. */
export class HostAccount {
  readonly connections = new Set<ConnectionAccount>();
  standingBytes = 0;
  inputBytes = 0;
  readonly requests = new HostHolding();
  readonly events = new HostHolding();
  readonly responses = new HostHolding();
}

/**
 * The memory of one connection, and the pace of its client. `ClientMemory` polls the account only after activity and
 * while output is unsent, so an idle connection costs no time.
 */
export class ConnectionAccount implements HoldingConnection {
  readonly link: ClientLink;
  readonly host: HostAccount;
  readonly requests: Holding;
  readonly events: Holding;
  readonly responses: Holding;
  /** The memory that stays while the client is idle: the socket, its streams and their watchers. */
  standingBytes = 0;
  /** The memory of its calls, requests and handshake. */
  inputBytes = 0;
  /** The output in the transport's buffers. */
  bufferedBytes = 0;
  /** The unsent output that no reservation covers. */
  unreservedBytes = 0;
  /** The number of consecutive polls in which the client had output to read and read none. */
  unreadPolls = 0;
  /** The number of polls since the client last had nothing to read. It also grows if the client leaves one stream unread. */
  backlogPolls = 0;
  /** The open watchers, and the user of a recent call. */
  watches = 0;
  user: string | undefined;
  isClosed = false;
  /** Pings the client, unless it has not answered the last ping. Returns whether it had. Only HTTP/2 has pings. */
  ping: (() => boolean) | undefined;
  readonly #memory: AccountOwner;
  /** The output that waits in an I/O thread. */
  #relayedBytes = 0;
  #unparsedBytes = 0;
  #isPollRequested = false;
  /** The last poll that found that the client had sent or read data. */
  #lastProgressPoll: number;
  #sentBytesAtLastProgress = 0;
  #receivedBytesAtLastProgress = 0;

  constructor(memory: AccountOwner, link: ClientLink, host: HostAccount) {
    this.#memory = memory;
    this.link = link;
    this.host = host;
    this.requests = new Holding(memory.requests, host.requests);
    this.events = new Holding(memory.events, host.events);
    this.responses = new Holding(memory.responses, host.responses);
    this.#lastProgressPoll = memory.pollCount;
  }

  get unsentBytes(): number {
    return this.bufferedBytes + this.#relayedBytes;
  }

  /** The connection's input, weighted by how long the client has been idle. A host loses its highest score first. */
  get evictionScore(): number {
    const isSending = this.link.receivedBytes() - this.#receivedBytesAtLastProgress >= MIN_PROGRESS_BYTES;
    const idlePolls = this.#memory.pollCount - this.#lastProgressPoll;
    return this.inputBytes * (isSending ? 1 : Math.min(1 + idlePolls, STALL_POLLS));
  }

  /** Counts memory that is already allocated. A negative number releases it. */
  charge(bytes: number): void {
    if (this.isClosed || bytes === 0) return;
    this.inputBytes += bytes;
    this.host.inputBytes += bytes;
    this.#requestPoll();
    this.#memory.addInput(bytes);
  }

  /** Like `charge`, for memory that stays while the client is idle. */
  chargeStanding(bytes: number): void {
    if (this.isClosed || bytes === 0) return;
    this.standingBytes += bytes;
    this.host.standingBytes += bytes;
    this.#memory.addStanding(bytes);
  }

  /** Sets the sizes of the transport's buffers: unsent output, and input that does not belong to a call yet. */
  setBuffered(bufferedBytes: number, unparsedBytes: number): void {
    this.#requestPoll();
    const unparsedChange = unparsedBytes - this.#unparsedBytes;
    this.#unparsedBytes = unparsedBytes;
    this.charge(unparsedChange);
    if (bufferedBytes === this.bufferedBytes) return;
    this.bufferedBytes = bufferedBytes;
    if (this.unsentBytes === 0) this.backlogPolls = 0;
    this.recount(this.responses);
  }

  setRelayed(bytes: number): void {
    this.#requestPoll();
    this.#relayedBytes = bytes;
    if (this.unsentBytes === 0) this.backlogPolls = 0;
    this.recount(this.responses);
  }

  /** Updates a share after a change. A response that is reserved and unsent counts once. */
  recount(holding: Holding): void {
    const { share, reservedBytes } = holding;
    if (holding !== this.responses) return share.count(holding, this.isClosed ? 0 : reservedBytes);
    const coveredBytes = reservedBytes + (share.overdraft?.call.connection === this ? share.overdraft.bytes : 0);
    const unreservedBytes = this.isClosed ? 0 : Math.max(0, this.unsentBytes - coveredBytes);
    const change = unreservedBytes - this.unreservedBytes;
    this.unreservedBytes = unreservedBytes;
    share.unreservedBytes += change;
    share.count(holding, this.isClosed ? 0 : reservedBytes + unreservedBytes);
    if (change > 0) this.#memory.limitOutput();
  }

  poll(): void {
    this.#isPollRequested = false;
    this.link.refresh?.();
    const [sentBytes, receivedBytes] = [this.link.sentBytes(), this.link.receivedBytes()];
    const isReading = sentBytes - this.#sentBytesAtLastProgress >= MIN_PROGRESS_BYTES;
    const isSending = receivedBytes - this.#receivedBytesAtLastProgress >= MIN_PROGRESS_BYTES;
    if (isReading) this.#sentBytesAtLastProgress = sentBytes;
    if (isSending) this.#receivedBytesAtLastProgress = receivedBytes;
    this.unreadPolls = isReading || this.unsentBytes === 0 ? 0 : this.unreadPolls + 1;
    if (isReading || isSending) this.#lastProgressPoll = this.#memory.pollCount;
    if (this.unsentBytes === 0) return;
    this.backlogPolls++;
    this.#requestPoll();
  }

  /** Releases all memory that is counted for the connection. A closed account ignores further changes. */
  close(): void {
    // `0 - x` avoids a negative zero, which would turn the sums into floats that V8 allocates on the heap.
    this.charge(0 - this.inputBytes);
    this.chargeStanding(0 - this.standingBytes);
    this.isClosed = true;
    for (const holding of [this.requests, this.events, this.responses]) {
      if (holding.share.overdraft?.call.connection === this) holding.share.overdraft.set(0);
      this.recount(holding);
    }
  }

  #requestPoll(): void {
    if (this.#isPollRequested || this.isClosed) return;
    this.#isPollRequested = true;
    this.#memory.requestPoll(this);
  }
}
