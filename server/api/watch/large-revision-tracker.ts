import type { CallMemory } from "../../memory/call-memory.ts";
import { sharedRevisionCopy } from "../../mvcc/history-events.ts";
import type { Event } from "../../proto/gen/kv_pb.js";
import { totalEventBytes, EVENT_OBJECT_BYTES } from "./watch-bytes.ts";

/**
 * The streams that have queued each in-memory copy of a revision's events. The copy counts against the memory budget of
 * only the first stream in the set.
 */
const streamsByCopy = new WeakMap<object, Set<LargeRevisionTracker>>();

/**
 * Counts the large revisions in one watch stream's queue against the member's memory budget for clients. The queue's
 * own size limit does not bound them, because a revision is always queued whole.
 *
 * Each scan of the key history creates its own in-memory copy of a revision's events. Streams that are served by the
 * same scan share that copy, so it is counted for only one of them. When that stream releases the copy, the next stream
 * takes over its size.
 */
export class LargeRevisionTracker {
  readonly #memory: CallMemory | undefined;
  /**
   * For each copy of a revision's events in this queue: its size, and the number of watchers for which it is queued.
   */
  readonly #copies = new Map<object, { readonly bytes: number; watchers: number }>();
  #countedBytes = 0;

  constructor(memory: CallMemory | undefined) {
    this.#memory = memory;
  }

  add(events: readonly Event[]): void {
    const sharedCopy = sharedRevisionCopy(events);
    const copy = sharedCopy ?? events;
    const existing = this.#copies.get(copy);
    if (existing) {
      existing.watchers++;
      return;
    }
    const bytes =
      (sharedCopy?.bytes ?? totalEventBytes(events)) + (sharedCopy?.eventCount ?? events.length) * EVENT_OBJECT_BYTES;
    this.#copies.set(copy, { bytes, watchers: 1 });
    const streams = streamsByCopy.get(copy) ?? new Set();
    streamsByCopy.set(copy, streams.add(this));
    if (streams.size === 1) this.#adjustCountedBytes(bytes);
  }

  /** Releases one watcher's reference to the events. Events that were never added are ignored. */
  remove(events: readonly Event[]): void {
    const copy = sharedRevisionCopy(events) ?? events;
    const existing = this.#copies.get(copy);
    if (existing && --existing.watchers === 0) this.#release(copy, existing.bytes);
  }

  clear(): void {
    for (const [copy, { bytes }] of this.#copies) this.#release(copy, bytes);
  }

  #release(copy: object, bytes: number): void {
    this.#copies.delete(copy);
    const streams = streamsByCopy.get(copy);
    const wasFirst = streams?.values().next().value === this;
    streams?.delete(this);
    if (!wasFirst) return;
    this.#adjustCountedBytes(-bytes);
    const next = streams?.values().next().value;
    if (next) next.#adjustCountedBytes(bytes);
  }

  #adjustCountedBytes(deltaBytes: number): void {
    this.#countedBytes += deltaBytes;
    this.#memory?.setBacklog(this.#countedBytes);
  }
}
