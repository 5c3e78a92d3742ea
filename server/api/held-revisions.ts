import type { CallMemory } from "../base/call-memory.ts";
import type { Event } from "../proto/gen/kv_pb.js";
import { bytesIn, EVENT_OBJECT_BYTES } from "./watch-bytes.ts";

/** The streams that hold a list of events. The first of them answers for it. */
const holders = new WeakMap<readonly Event[], Set<HeldRevisions>>();

/**
 * Counts the large revisions that wait in one stream's queue, which its own limit does not bound. Streams that have read a revision in
 * the same pass over history share it, and it counts once; each other pass makes a copy.
 */
export class HeldRevisions {
  readonly #memory: CallMemory | undefined;
  /** For how many watchers each one waits. */
  readonly #counts = new Map<readonly Event[], number>();
  #bytes = 0;

  constructor(memory: CallMemory | undefined) {
    this.#memory = memory;
  }

  add(events: readonly Event[]): void {
    const count = this.#counts.get(events) ?? 0;
    this.#counts.set(events, count + 1);
    if (count > 0) return;
    const all = holders.get(events) ?? new Set();
    holders.set(events, all.add(this));
    if (all.size === 1) this.#answerFor(weightOf(events));
  }

  /** Those that were not added are passed over. */
  remove(events: readonly Event[]): void {
    const count = this.#counts.get(events);
    if (count === 1) this.#letGo(events);
    else if (count !== undefined) this.#counts.set(events, count - 1);
  }

  clear(): void {
    for (const events of this.#counts.keys()) this.#letGo(events);
  }

  #letGo(events: readonly Event[]): void {
    this.#counts.delete(events);
    const all = holders.get(events);
    const wasFirst = all?.values().next().value === this;
    all?.delete(this);
    if (!wasFirst) return;
    this.#answerFor(-weightOf(events));
    const next = all?.values().next().value;
    if (next) next.#answerFor(weightOf(events));
  }

  #answerFor(more: number): void {
    this.#bytes += more;
    this.#memory?.hold(this.#bytes);
  }
}

function weightOf(events: readonly Event[]): number {
  return bytesIn(events) + events.length * EVENT_OBJECT_BYTES;
}
