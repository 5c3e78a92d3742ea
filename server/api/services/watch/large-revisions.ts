import { EVENT_OBJECT_BYTES } from "../../../state/mvcc/events.ts";
import { sharedRevisionCopy } from "../../../state/mvcc/history-events.ts";
import type { Event } from "../../../lib/proto/gen/kv_pb.js";
import { totalEventBytes } from "./watch-bytes.ts";

/** The streams that have queued each in-memory copy of a large revision. */
const streamsByCopy = new WeakMap<object, Set<LargeRevisions>>();

/**
 * The large revisions in the queue of one watch stream. Streams that got a revision from the same scan share one copy of
 * it, which counts only for the first of them.
 */
export class LargeRevisions {
  /** The size of the copies that count for this stream. */
  bytes = 0;
  /** For each copy: its size, and the number of watchers for which it is queued. */
  readonly #copies = new Map<object, { readonly bytes: number; watchers: number }>();
  readonly #onChange: () => void;

  constructor(onChange: () => void) {
    this.#onChange = onChange;
  }

  add(events: readonly Event[]): void {
    const sharedCopy = sharedRevisionCopy(events);
    const copy = sharedCopy ?? events;
    const existing = this.#copies.get(copy);
    if (existing) return void existing.watchers++;
    const bytes =
      (sharedCopy?.bytes ?? totalEventBytes(events)) + (sharedCopy?.eventCount ?? events.length) * EVENT_OBJECT_BYTES;
    this.#copies.set(copy, { bytes, watchers: 1 });
    const streams = streamsByCopy.get(copy) ?? new Set();
    streamsByCopy.set(copy, streams.add(this));
    if (streams.size === 1) this.#count(bytes);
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
    this.#count(-bytes);
    const next = streams?.values().next().value;
    if (next) next.#count(bytes);
  }

  #count(changeBytes: number): void {
    this.bytes += changeBytes;
    this.#onChange();
  }
}

/** Checks whether a stream has queued these events already, so that they cost no further memory. */
export function isQueuedLarge(events: readonly Event[]): boolean {
  return Boolean(streamsByCopy.get(sharedRevisionCopy(events) ?? events)?.size);
}
