import type { AnswerTaker } from "../base/answer-taker.ts";
import { must } from "../base/assert.ts";
import { DomainError, type Fault } from "../base/domain-error.ts";
import { LEAST_CLAIM_BYTES } from "../mvcc/fetching.ts";
import type { Clock, Timer } from "../ports/clock.ts";
import type { Logger } from "../ports/logger.ts";

/** How long an answer may wait for room: what it is to read stays in the store meanwhile. */
const MAX_WAIT_MS = 20_000;
/** Answers of one host that wait. */
const MAX_WAITING = 1000;
/** So long others wait for an answer to be taken, */
const PATIENCE_MS = 5000;
/** and for each byte of it: 10 MB/s. */
const PATIENCE_PER_BYTE_MS = 1 / 10_000;
const LOOK_MS = 500;
/** Refusals of responses that are too large are logged at most this often. */
const WARNING_INTERVAL_MS = 10_000;
const TOO_LARGE_REMEDY = "read the range in pages (limit) or with RangeStream, or give the member more memory";

export interface AnswerLimits {
  /** What all answers may take together, */
  readonly answerRoomBytes: number;
  /** and what one may take. */
  readonly maxAnswerBytes: number;
}

interface Held {
  bytes: number;
  /** How often it was looked at since it last claimed something, while others waited. */
  looks: number;
}

interface Waiting {
  readonly taker: AnswerTaker;
  readonly bytes: number;
  readonly untilMs: number;
  readonly goOn: () => void;
  readonly giveUp: (error: Error) => void;
}

/** What the clients of one host hold, and who of them waits. */
class HostShare {
  bytes = 0;
  readonly held = new Map<AnswerTaker, Held>();
  readonly waiting = new Map<AnswerTaker, Waiting>();
}

/**
 * The memory for large answers that are being made, or wait to be taken. A request of some bytes may ask for all there is, and
 * whoever reads nothing of the answer pays for it with a connection. So once too much is under way answers wait here, before they read
 * their records, and those that are not taken are given up for them. Hosts have equal shares: none keeps another from its answers.
 *
 * An answer claims its memory bit by bit, so several could wait for each other: one of all goes on beyond the share of its host. That is
 * also how an answer is made that is larger.
 */
export class AnswerRoom {
  readonly #limits: AnswerLimits;
  readonly #clock: Clock;
  readonly #logger: Logger | undefined;
  /** In the order of their turns. */
  readonly #shares = new Map<string, HostShare>();
  #favorite: AnswerTaker | undefined;
  #timer: Timer | undefined;
  #nextWarningMs = -Infinity;

  constructor(limits: AnswerLimits, clock: Clock, logger?: Logger) {
    this.#logger = logger;
    this.#limits = limits;
    this.#clock = clock;
  }

  /**
   * Claims so many more bytes for an answer, until it is over; undefined: they are there, else resolves when they are. Rejects with
   * too-many-requests, response-too-large, or canceled if the taker has gone.
   */
  claim(taker: AnswerTaker, bytes: number): Promise<void> | undefined {
    const share = this.#enter(taker);
    const amount = bytes * taker.forms;
    if (!share) return refused("canceled");
    const neededBytes = must(share.held.get(taker)).bytes + amount;
    if (neededBytes > this.#limits.maxAnswerBytes) return Promise.reject(this.#tooLarge(taker, neededBytes));
    if (this.#take(share, taker, amount)) return undefined;
    if (share.waiting.size >= MAX_WAITING) return refused("too-many-requests");
    this.#timer ??= this.#clock.every(LOOK_MS, () => this.#look());
    return new Promise((resolve, reject) => {
      const untilMs = this.#clock.monotonicMs() + MAX_WAIT_MS;
      share.waiting.set(taker, { taker, bytes: amount, untilMs, goOn: resolve, giveUp: reject });
    });
  }

  /** Counts what an answer takes that is owed: what it is about has been done. */
  count(taker: AnswerTaker, bytes: number): void {
    const share = this.#enter(taker);
    if (share) add(share, taker, bytes * taker.forms);
  }

  /** The error for a response that exceeds the limit. Also logs it, because the remedy may be the administrator's. */
  #tooLarge({ host }: AnswerTaker, neededBytes: number): DomainError {
    const [needed, limit] = [Math.ceil(neededBytes), Math.floor(this.#limits.maxAnswerBytes)];
    const nowMs = this.#clock.monotonicMs();
    if (nowMs >= this.#nextWarningMs) {
      this.#nextWarningMs = nowMs + WARNING_INTERVAL_MS;
      const fields = { remote: host, "needed-bytes": needed, "limit-bytes": limit, remedy: TOO_LARGE_REMEDY };
      this.#logger?.warn("refused a response that is too large for this member's memory", fields);
    }
    const detail =
      `(${String(needed)} vs. ${String(limit)}): the response needs at least that many bytes of memory, ` +
      `and one response may use a quarter of the member's memory; ${TOO_LARGE_REMEDY}`;
    return new DomainError("response-too-large", { detail });
  }

  /** Undefined: it has gone. */
  #enter(taker: AnswerTaker): HostShare | undefined {
    const share = this.#shares.get(taker.host) ?? new HostShare();
    if (share.held.has(taker)) return share;
    this.#shares.set(taker.host, share);
    share.held.set(taker, { bytes: 0, looks: 0 });
    taker.onOver(() => this.#leave(share, taker));
    return share.held.has(taker) ? share : undefined;
  }

  #take(share: HostShare, taker: AnswerTaker, bytes: number): boolean {
    // Small answers do not wait for large ones: they are let past until a host has twice its share.
    const shareBytes = (this.#limits.answerRoomBytes / this.#shares.size) * (bytes <= LEAST_CLAIM_BYTES ? 2 : 1);
    if (bytes > 0 && share.bytes + bytes > shareBytes) {
      this.#favorite ??= taker;
      if (this.#favorite !== taker) return false;
    }
    add(share, taker, bytes);
    return true;
  }

  #leave(share: HostShare, taker: AnswerTaker): void {
    share.bytes -= must(share.held.get(taker)).bytes;
    share.held.delete(taker);
    if (share.held.size === 0) this.#shares.delete(taker.host);
    if (this.#favorite === taker) this.#favorite = undefined;
    share.waiting.get(taker)?.giveUp(new DomainError("canceled"));
    share.waiting.delete(taker);
    this.#admit();
  }

  /** Lets those go on who can, in each host in their order. */
  #admit(): void {
    for (const [host, share] of this.#shares) {
      let hasFavorite = false;
      for (const { taker, bytes, goOn } of share.waiting.values()) {
        if (!this.#take(share, taker, bytes)) break;
        hasFavorite ||= this.#favorite === taker;
        share.waiting.delete(taker);
        goOn();
      }
      if (!hasFavorite) continue;
      // The next one is another host's.
      this.#shares.delete(host);
      this.#shares.set(host, share);
      return;
    }
  }

  /** Somebody waits: answers that are not taken are given up for them, and they themselves after a while. */
  #look(): void {
    const nowMs = this.#clock.monotonicMs();
    const waiting = [...this.#shares.values()].filter((share) => share.waiting.size > 0);
    if (waiting.length === 0) {
      this.#timer?.cancel();
      this.#timer = undefined;
    }
    for (const { held, waiting: row } of this.#shares.values()) {
      const isNeeded = (taker: AnswerTaker): boolean =>
        row.size > 0 || (taker === this.#favorite && waiting.length > 0);
      const stale = [...held].filter(([taker, answer]) => isNeeded(taker) && !row.has(taker) && isStale(answer));
      for (const [taker] of stale) taker.giveUp();
    }
    for (const share of waiting) {
      for (const { taker, untilMs, giveUp } of share.waiting.values()) {
        if (untilMs > nowMs) break;
        share.waiting.delete(taker);
        giveUp(new DomainError("too-many-requests"));
      }
    }
  }
}

function add(share: HostShare, taker: AnswerTaker, bytes: number): void {
  const held = must(share.held.get(taker));
  held.bytes += bytes;
  held.looks = 0;
  share.bytes += bytes;
}

/** To be called at each look. A time in which this process did not run is not held against anybody. */
function isStale(held: Held): boolean {
  return ++held.looks * LOOK_MS > PATIENCE_MS + held.bytes * PATIENCE_PER_BYTE_MS;
}

function refused(fault: Fault): Promise<never> {
  return Promise.reject(new DomainError(fault));
}
