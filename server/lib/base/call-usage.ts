import type { WaitSources } from "./wait-sources.ts";

/** The things for which a call can wait while it runs. */
export const CALL_WAITS = ["disk", "peers", "store", "eventLoop", "memory", "rateLimit"] as const;
export type CallWait = (typeof CALL_WAITS)[number];

/** A wait that the call announces. It derives the others from `WaitSources`. */
type AnnouncedWait = "store" | "memory" | "rateLimit";

/**
 * The thread's work between two readings of the clock may be that of Raft or the garbage collector. A call is therefore
 * charged at most this much, plus what it has used so far, plus an allowance for its bytes.
 */
const MAX_CHARGE_US = 200;
const MAX_CHARGE_US_PER_BYTE = 0.004;

/**
 * Where one call has waited, and how much of the thread's time it has used. An ordinary call reads the clock only at its
 * start and its end. Times are whole microseconds, because V8 would allocate an object for each fraction.
 */
export class CallUsage implements Record<CallWait, number> {
  disk = 0;
  peers = 0;
  store = 0;
  eventLoop = 0;
  memory = 0;
  rateLimit = 0;
  threadUs = 0;
  /** The user that the call's token names. */
  user: string | undefined;
  hasProposed = false;
  /** Whether the waits are measured. They would mean nothing for a stream, a lock or a defragmentation. */
  readonly isTimed: boolean;
  readonly #sources: WaitSources;
  #state: "new" | "running" | "finished" = "new";
  #wait: AnnouncedWait | undefined;
  #sinceMs = 0;

  constructor(sources: WaitSources, isTimed: boolean) {
    this.#sources = sources;
    this.isTimed = isTimed;
  }

  get totalUs(): number {
    return this.disk + this.peers + this.store + this.eventLoop + this.memory + this.rateLimit;
  }

  /** Records that the handler starts, and returns the time. Before that, only announced waits count. */
  start(requestBytes: number): number {
    this.#advance(requestBytes);
    if (this.#state === "new") this.#state = "running";
    return this.#sinceMs;
  }

  /** Announces a wait, or with undefined its end. */
  waitFor(wait: AnnouncedWait | undefined): void {
    this.#advance(0);
    this.#wait = wait;
  }

  /** Charges the call for the work that the thread has just done on this many bytes. */
  chargeThread(bytes: number): void {
    this.#sources.clock.read();
    this.#charge(bytes);
  }

  /** Ends the measurement, including a wait that is still open, and returns the time. */
  finish(responseBytes: number): number {
    this.#advance(responseBytes);
    this.#state = "finished";
    return this.#sinceMs;
  }

  #advance(bytes: number): void {
    const nowMs = this.#sources.clock.read();
    this.#charge(bytes);
    const isCounted = this.#state === "running" || (this.#state === "new" && this.#wait !== undefined);
    if (this.isTimed && isCounted) this.#divide(this.#sinceMs, nowMs);
    this.#sinceMs = nowMs;
  }

  #charge(bytes: number): void {
    const maxUs = MAX_CHARGE_US + this.threadUs + bytes * MAX_CHARGE_US_PER_BYTE;
    this.threadUs += micros(this.#sources.clock.claimMs(maxUs / 1000));
  }

  /** Divides a span among the waits. What neither the thread nor this member's disk explains was a wait for the peers. */
  #divide(startMs: number, endMs: number): void {
    let restUs = micros(endMs - startMs);
    if (this.#wait === "memory" || this.#wait === "rateLimit") return void (this[this.#wait] += restUs);
    const { clock, wal, store, hasPeers } = this.#sources;
    const busyUs = Math.min(restUs, micros(clock.busyMsSince(startMs)));
    this.eventLoop += busyUs;
    if ((restUs -= busyUs) === 0) return;
    const storeUs = this.#wait ? restUs : Math.min(restUs, micros(store.delayMsSince(startMs)));
    this.store += storeUs;
    restUs -= storeUs;
    const diskUs = this.hasProposed ? Math.min(restUs, hasPeers ? micros(wal.delayMsSince(startMs)) : restUs) : 0;
    this.disk += diskUs;
    if (hasPeers) this.peers += restUs - diskUs;
    else this.eventLoop += restUs - diskUs;
  }
}

function micros(ms: number): number {
  return Math.round(ms * 1000);
}
