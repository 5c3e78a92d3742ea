import { FairQueue, type Origin } from "../base/fair-queue.ts";
import { AbandonedWork } from "./abandoned-work.ts";
import { ConnectionAccount, Totals, type ClientLink } from "./connection-account.ts";

/** How often `look` is to be called. Time is counted in looks, so a pause of this process is not held against anybody. */
export const LOOK_MS = 250;
/** How long a connection may take nothing while the room is full and somebody waits, */
const STALLED_LOOKS = 5000 / LOOK_MS;
/** and while nobody does. */
const MAX_STALLED_LOOKS = 30_000 / LOOK_MS;
/** Enough for one small call at a time, however many connections there are. */
export const LEAST_SHARE_BYTES = 64 * 1024;
/** Calls that stop waiting in one turn of the event loop, and the bytes that they may reserve. */
const MAX_ADMITTED = 256;
const MAX_ADMITTED_BYTES = 16 * 1024 * 1024;
/** The part of the limit that is still in use after connections were cut, so that the next byte does not cut another. */
const AFTER_CUTS = 7 / 8;

export interface ClientMemoryLimits {
  /** Once answers take this much, further ones wait. */
  readonly roomBytes: number;
  /** Once answers, requests, calls and watchers take this much, connections are cut. */
  readonly maxBytes: number;
}

/** A call that waits for room. */
export interface RoomWaiter extends Origin {
  readonly connection: ConnectionAccount;
  readonly bytes: number;
  /** Reserves the bytes at once. */
  readonly admit: () => void;
}

type CutReason = "takes no answers" | "holds the most";

/**
 * All that a member holds for its clients, by host and connection. Three rules bound it:
 *
 * 1. While the room is full, an answer waits before it is made, unless its host or connection is within an equal share.
 * 2. A connection that is in the way then, and takes nothing for seconds, is cut.
 * 3. What cannot wait counts towards a higher limit, beyond which the host that holds the most loses connections at once.
 *
 * It cuts connections, not calls: clients take that for UNAVAILABLE, and resume their watches where they were.
 */
export class ClientMemory {
  readonly limits: ClientMemoryLimits;
  readonly totals = new Totals();
  readonly abandoned: AbandonedWork;
  readonly waiting = new FairQueue<RoomWaiter>();
  readonly #hosts = new Map<string, { readonly totals: Totals; readonly accounts: Set<ConnectionAccount> }>();
  readonly #onCut: ((account: ConnectionAccount, reason: CutReason) => void) | undefined;
  #isAdmitComing = false;

  constructor(limits: ClientMemoryLimits, onCut?: (account: ConnectionAccount, reason: CutReason) => void) {
    this.limits = limits;
    this.abandoned = new AbandonedWork(limits.roomBytes);
    this.#onCut = onCut;
  }

  open(link: ClientLink): ConnectionAccount {
    const host = this.#hosts.get(link.host) ?? { totals: new Totals(this.totals), accounts: new Set() };
    this.#hosts.set(link.host, host);
    const account = new ConnectionAccount(link, host.totals, this.#onChange);
    host.accounts.add(account);
    return account;
  }

  close(account: ConnectionAccount): void {
    const host = this.#hosts.get(account.link.host);
    if (!host?.accounts.delete(account)) return;
    if (host.accounts.size === 0) this.#hosts.delete(account.link.host);
    account.close();
  }

  /** The most that one answer counts for: a huge one must neither hold up its own connection nor have it cut. */
  get maxCountedBytes(): number {
    return Math.floor(this.limits.roomBytes / 2);
  }

  /** Whether a call that is not waiting yet may go on. It overtakes only larger ones of its connection. */
  hasRoom(account: ConnectionAccount, bytes: number): boolean {
    if (this.waiting.isEmpty && !this.#isFull()) return true;
    const first = this.waiting.firstOf(account.link.host, account);
    return (!first || first.bytes > bytes) && this.#isWithinShare(account, bytes);
  }

  /** Has a call admitted when its turn comes. */
  enqueue(waiter: RoomWaiter): void {
    this.waiting.add(waiter);
    this.#admitSoon();
  }

  /** `LOOK_MS` have passed. */
  look(): void {
    const accounts = [...this.#hosts.values()].flatMap((host) => Array.from(host.accounts));
    for (const account of accounts) account.look();
    if (!this.#isFull()) return;
    const patience = this.waiting.isEmpty ? MAX_STALLED_LOOKS : STALLED_LOOKS;
    const stalled = accounts.filter(
      (account) => account.stalledLooks >= patience && !this.#isWithinShare(account, LEAST_SHARE_BYTES),
    );
    for (const account of stalled) this.#cut(account, "takes no answers");
    // Clients that read just enough may keep the room full for ever. An answer that is larger than a share still gets through.
    this.waiting.take(({ connection }) => connection.totals.answerBytes === 0 && this.#isBelowTwice)?.admit();
  }

  #isFull(): boolean {
    return this.totals.answerBytes >= this.limits.roomBytes;
  }

  get #isBelowTwice(): boolean {
    return this.totals.answerBytes < 2 * this.limits.roomBytes;
  }

  #isWithinShare({ totals, hostTotals }: ConnectionAccount, bytes: number): boolean {
    const hostShare = hostTotals.shareOf(this.limits.roomBytes);
    if (hostTotals.answerBytes + bytes <= hostShare) return true;
    const share = this.#isBelowTwice ? totals.shareOf(hostShare) : 0;
    return totals.answerBytes + bytes <= Math.max(share, LEAST_SHARE_BYTES);
  }

  readonly #onChange = (heldBytes: number, answerBytes: number): void => {
    if (heldBytes > 0 && this.totals.heldBytes > this.limits.maxBytes) this.#cutLargest();
    if (answerBytes < 0 && !this.waiting.isEmpty) this.#admitSoon();
  };

  #admitSoon(): void {
    if (this.#isAdmitComing) return;
    this.#isAdmitComing = true;
    setImmediate(() => this.#admit());
  }

  #admit(): void {
    this.#isAdmitComing = false;
    const mayGo = ({ connection, bytes }: RoomWaiter): boolean =>
      !connection.isClosed && (!this.#isFull() || this.#isWithinShare(connection, bytes));
    for (let calls = 0, bytes = 0; calls < MAX_ADMITTED && bytes < MAX_ADMITTED_BYTES; calls++) {
      const next = this.waiting.take(mayGo);
      if (!next) return;
      bytes += next.bytes;
      next.admit();
    }
    this.#admitSoon();
  }

  #cutLargest(): void {
    const hosts = [...this.#hosts.values()].map(({ totals, accounts }) => ({
      totals,
      ascending: [...accounts].toSorted((a, b) => a.burden - b.burden),
    }));
    while (this.totals.heldBytes > this.limits.maxBytes * AFTER_CUTS) {
      const account = hosts.reduce((a, b) => (b.totals.heldBytes > a.totals.heldBytes ? b : a)).ascending.pop();
      if (!account) return;
      this.#cut(account, "holds the most");
    }
  }

  #cut(account: ConnectionAccount, reason: CutReason): void {
    this.#onCut?.(account, reason);
    this.close(account);
    account.link.cut();
  }
}
