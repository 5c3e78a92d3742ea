import type { CallMemory } from "../../memory/call-memory.ts";
import { copyBehind } from "../../mvcc/history-events.ts";
import type { Event } from "../../proto/gen/kv_pb.js";
import { bytesIn, EVENT_OBJECT_BYTES } from "./watch-bytes.ts";

/** The streams that hold the events of a revision. The first of them answers for these. */
const holders = new WeakMap<object, Set<HeldRevisions>>();

/**
 * Charges the large revisions in one watch stream's queue to the client memory budget, because the queue's own limit
 * does not bound them. Streams that read a revision in the same pass over history share its events, which are charged
 * once. Every other pass makes a copy.
 */
export class HeldRevisions {
  readonly #memory: CallMemory | undefined;
  /** What each copy takes, and for how many watchers it waits. */
  readonly #copies = new Map<object, { readonly bytes: number; watchers: number }>();
  #bytes = 0;

  constructor(memory: CallMemory | undefined) {
    this.#memory = memory;
  }

  add(events: readonly Event[]): void {
    const behind = copyBehind(events);
    const copy = behind ?? events;
    const known = this.#copies.get(copy);
    if (known) {
      known.watchers++;
      return;
    }
    const bytes = (behind?.bytes ?? bytesIn(events)) + (behind?.eventCount ?? events.length) * EVENT_OBJECT_BYTES;
    this.#copies.set(copy, { bytes, watchers: 1 });
    const all = holders.get(copy) ?? new Set();
    holders.set(copy, all.add(this));
    if (all.size === 1) this.#answerFor(bytes);
  }

  /** Those that were not added are passed over. */
  remove(events: readonly Event[]): void {
    const copy = copyBehind(events) ?? events;
    const known = this.#copies.get(copy);
    if (known && --known.watchers === 0) this.#letGo(copy, known.bytes);
  }

  clear(): void {
    for (const [copy, { bytes }] of this.#copies) this.#letGo(copy, bytes);
  }

  #letGo(copy: object, bytes: number): void {
    this.#copies.delete(copy);
    const all = holders.get(copy);
    const wasFirst = all?.values().next().value === this;
    all?.delete(this);
    if (!wasFirst) return;
    this.#answerFor(-bytes);
    const next = all?.values().next().value;
    if (next) next.#answerFor(bytes);
  }

  #answerFor(more: number): void {
    this.#bytes += more;
    this.#memory?.setBacklog(this.#bytes);
  }
}
