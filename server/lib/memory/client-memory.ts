import { ROUGHLY, type Clock, type Timer } from "../ports/clock.ts";
import { AbandonedRequests } from "./abandoned-requests.ts";
import {
  EVICTION_TARGET,
  MIN_INPUT_FRACTION,
  MIN_PROGRESS_BYTES,
  POLL_MS,
  STALL_POLLS,
  type ClientLimits,
} from "./client-limits.ts";
import type { ConnectionAccount } from "./connection-account.ts";
import { Connections, type EvictionReason } from "./connections.ts";
import { ResponseLimit, tooLargeError } from "./response-limit.ts";
import { Share, type Claim, type Holder } from "./share.ts";
import type { ClientLink } from "./transport.ts";
import { Uploads } from "./uploads.ts";

export const SHARE_NAMES = ["responses", "events", "requests"] as const;

/** A client that reads may need this long to catch up with a large response. */
const BACKLOG_POLLS = 1000 / POLL_MS;

/** The callbacks through which `ClientMemory` reports what it does to clients. */
export interface MemoryEvents {
  readonly onEviction?: (account: ConnectionAccount, reason: EvictionReason) => void;
  /** Called at each poll for a client that has been behind in reading for `BACKLOG_POLLS`. */
  readonly onBacklog?: (account: ConnectionAccount) => void;
  readonly onRefusal?: (host: string) => void;
  readonly onTooLarge?: (host: string, neededBytes: number) => void;
  /** Called with the memory that the clients do not need at present, at each poll and as soon as it shrinks. */
  readonly onSpare?: (bytes: number) => void;
}

interface UnreadStream {
  readonly reservation: Holder;
  /** Its sent bytes when its client last read it, and the polls since then. */
  readonly bytes: number;
  polls: number;
}

type MemoryClock = Pick<Clock, "every" | "nextIteration">;

/**
 * Limits all memory that clients make a member hold.
 *
 * - Requests, watch events and responses each have a `Share`, in which they wait for their turn.
 * - Connections cannot wait, so the member refuses new ones (`Connections`).
 * - Nor can input that a client sends unasked, such as headers. It gets the memory that the rest leaves. Beyond that,
 *   the member refuses waiting requests, and then closes connections of the host that has sent the most.
 * - A client that has stalled is closed if others need its memory.
 * - The value cache has what the clients leave, and gives it back first.
 *
 * The member closes connections instead of canceling calls, because clients then see UNAVAILABLE and resume their watches.
 */
export class ClientMemory {
  limits: ClientLimits;
  standingBytes = 0;
  inputBytes = 0;
  pollCount = 0;
  readonly requests: Share;
  readonly events: Share;
  readonly responses: Share;
  readonly abandoned: AbandonedRequests;
  readonly uploads: Uploads = new Uploads(this);
  readonly connections: Connections = new Connections(this);
  readonly #divide: (standingBytes: number) => ClientLimits;
  readonly #clock: MemoryClock;
  readonly #listener: MemoryEvents;
  /** The poll timer, which runs while there are connections. */
  #timer: Timer | undefined;
  /** The accounts that have requested the next poll. */
  readonly #active = new Set<ConnectionAccount>();
  /** The overdraft of each share, if its stream was blocked at the last poll. */
  readonly #unread = new Map<Share, UnreadStream>();
  readonly #responseLimit = new ResponseLimit();
  #isShedding = false;

  /** `divide` is called at each poll, and whenever the memory of the connections changes. */
  constructor(divide: (standingBytes: number) => ClientLimits, clock: MemoryClock, listener: MemoryEvents = {}) {
    const newShare = (): Share => new Share(clock, () => this.#reportSpare());
    [this.requests, this.events, this.responses] = [newShare(), newShare(), newShare()];
    this.abandoned = new AbandonedRequests(this.responses);
    this.#divide = divide;
    this.#clock = clock;
    this.#listener = listener;
    this.limits = this.#resize();
  }

  /** The limit on the input, which includes the share for requests. */
  get maxInputBytes(): number {
    const { trafficBytes, maxInputBytes } = this.limits;
    const freeBytes = trafficBytes - this.responses.heldBytes - this.events.heldBytes - this.abandoned.bytes;
    return Math.min(
      Math.max(freeBytes, trafficBytes * MIN_INPUT_FRACTION),
      maxInputBytes * (this.uploads.hasBlockedSender ? 2 : 1),
    );
  }

  /** Decides whether a host may have another connection. */
  admitConnection(host: string): boolean {
    if (this.connections.admit(host)) return true;
    this.#listener.onRefusal?.(host);
    return false;
  }

  open(link: ClientLink): ConnectionAccount {
    if (!this.#timer) {
      this.#timer = this.#clock.every(POLL_MS, () => this.#poll(), ROUGHLY);
      this.#responseLimit.reset();
      this.limits = this.#resize();
    }
    return this.connections.add(link);
  }

  close(account: ConnectionAccount): void {
    if (!this.connections.delete(account)) return;
    account.close();
    this.#active.delete(account);
    this.uploads.forget(account);
    if (!this.connections.isEmpty) return;
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#responseLimit.reset();
  }

  /** Closes a connection, and releases its memory at once. */
  evict(account: ConnectionAccount, reason: EvictionReason): void {
    if (account.isClosed) return;
    this.#listener.onEviction?.(account, reason);
    this.close(account);
    account.link.close();
  }

  /** Waits a moment if a response of this size exceeds the limit only for a short time. Rejects otherwise. */
  async waitForHigherLimit({ link }: ConnectionAccount, bytes: number): Promise<void> {
    const retry = this.#responseLimit.retryOf(bytes);
    if (retry) return retry;
    this.#listener.onTooLarge?.(link.host, Math.ceil(bytes));
    throw tooLargeError(Math.ceil(bytes), this.limits);
  }

  requestPoll(account: ConnectionAccount): void {
    this.#active.add(account);
  }

  addInput(bytes: number): void {
    this.inputBytes += bytes;
    if (bytes <= 0) return;
    if (this.#extraInputBytes > 0) this.#reportSpare();
    if (this.inputBytes > this.maxInputBytes) this.#shed(() => this.#reduceInput());
  }

  /** Tiny responses never wait, so enough of them can outgrow the room of the overdraft. */
  limitOutput(): void {
    const maxBytes = this.limits.maxResponseBytes + this.limits.responseBytes;
    if (this.responses.outsideBytes <= maxBytes) return;
    this.#shed(() => {
      for (const account of this.connections.byUnreadOutput())
        if (this.responses.outsideBytes > maxBytes * EVICTION_TARGET)
          this.evict(account, "the client does not read its responses");
    });
  }

  addStanding(bytes: number): void {
    this.standingBytes += bytes;
    this.limits = this.#resize();
    this.#reportSpare();
    if (bytes > 0 && this.connections.isOverrun) this.#shed(() => this.connections.reduce());
  }

  #resize(): ClientLimits {
    const limits = this.#divide(this.standingBytes);
    this.requests.resize(limits.requestBytes);
    this.events.resize(limits.eventBytes);
    this.responses.resize(limits.responseBytes);
    this.#responseLimit.onLimits(limits);
    return limits;
  }

  get #extraInputBytes(): number {
    return Math.max(0, this.inputBytes - this.limits.trafficBytes * MIN_INPUT_FRACTION);
  }

  #reportSpare(): void {
    const outsideBytes = this.responses.outsideBytes + this.events.outsideBytes + this.abandoned.bytes;
    this.#listener.onSpare?.(this.limits.spareBytes - outsideBytes - this.#extraInputBytes);
  }

  #poll(): void {
    this.pollCount++;
    this.#responseLimit.poll();
    this.limits = this.#resize();
    this.#reportSpare();
    const accounts = [...this.#active];
    this.#active.clear();
    for (const account of accounts) {
      account.poll();
      if (account.backlogPolls > BACKLOG_POLLS) this.#listener.onBacklog?.(account);
    }
    this.connections.poll();
    this.uploads.poll();
    const stalled = accounts.filter(({ unreadPolls }) => unreadPolls >= STALL_POLLS);
    for (const name of SHARE_NAMES) {
      this.#cancelUnreadOverdraft(this[name]);
      if (this[name].isContended) this.#closeStalled(name, stalled);
      // A connection that has sent its backlog may get the overdraft.
      this[name].scheduleAdmit();
    }
  }

  /** Closes the largest stalled connections, until the others hold at most a quarter of a share for which calls wait. */
  #closeStalled(name: (typeof SHARE_NAMES)[number], stalled: readonly ConnectionAccount[]): void {
    const share = this[name];
    let bytes = stalled.reduce((sum, account) => sum + account[name].bytes, 0);
    for (const account of stalled.toSorted((a, b) => b[name].bytes - a[name].bytes)) {
      if (bytes <= share.capacityBytes / 4 && share.overdraft?.call.connection !== account) continue;
      bytes -= account[name].bytes;
      this.evict(account, "the client does not read its responses");
      // The claims that have waited beside this client's may all be of its kind.
      share.admitNewest();
    }
  }

  /** Cancels the call that has the overdraft, if its client reads only the other streams of the connection. */
  #cancelUnreadOverdraft(share: Share): void {
    const [reservation, seen] = [share.overdraft, this.#unread.get(share)];
    const bytes = reservation?.call.output?.blockedAt;
    if (!reservation || bytes === undefined) this.#unread.delete(share);
    else if (seen?.reservation !== reservation || bytes - seen.bytes >= MIN_PROGRESS_BYTES)
      this.#unread.set(share, { reservation, bytes, polls: 0 });
    else if (++seen.polls > STALL_POLLS && share.isContended) reservation.call.output?.abort();
  }

  /** Refusing a request writes to its connection, which changes an account again. */
  #shed(reduce: () => void): void {
    if (this.#isShedding) return;
    this.#isShedding = true;
    try {
      reduce();
    } finally {
      this.#isShedding = false;
    }
  }

  #reduceInput(): void {
    const isReduced = (): boolean => this.inputBytes <= this.maxInputBytes * EVICTION_TARGET;
    const { claims } = this.requests;
    for (const claim of [...claims].toReversed().toSorted((a, b) => chargedBytes(b) - chargedBytes(a))) {
      if (isReduced()) return;
      if (claims.has(claim)) claim.reservation.call.input?.refuse();
    }
    for (const account of this.connections.byInput()) {
      if (isReduced()) return;
      this.evict(account, "the client's host uses the most memory");
    }
  }
}

function chargedBytes({ reservation }: Claim): number {
  return reservation.call.chargedBytes;
}
