import { Pace, RESPONSE_UNITS } from "../../../lib/base/pace.ts";
import type { Slices } from "../../../lib/base/slices.ts";
import { EVENT_OBJECT_BYTES } from "../../../state/mvcc/events.ts";
import { MAX_EVENTS_AT_ONCE } from "../../../state/mvcc/watch-hub.ts";
import type { Event } from "../../../lib/proto/gen/kv_pb.js";

/** The memory of an event's place in one watcher's list, including the list's spare capacity. */
const REFERENCE_BYTES = 16;
/** A response takes one more unit of `Pace` for each `BYTES_PER_UNIT` of its events. */
const BYTES_PER_UNIT = 4096;

/**
 * Estimates the events that the sinks of a catch-up pass hold back in order to send them together. No client's memory
 * limit counts those events, and sending them for thousands of watchers takes several time slices.
 */
export class HeldEvents<Watcher> {
  readonly #bytesByWatcher = new Map<Watcher, number>();
  #totalBytes = 0;
  /** The last list and its size. The watchers of the same keys get it one after the other. */
  #lastEvents: readonly Event[] | undefined;
  #lastBytes = 0;

  readonly #maxBytes: number;

  /** The sinks must send their events once those take `maxBytes`. */
  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes;
  }

  get isFull(): boolean {
    return this.#totalBytes >= this.#maxBytes;
  }

  add(watcher: Watcher, events: readonly Event[]): void {
    // A sink does not hold back a large revision.
    if (events.length > MAX_EVENTS_AT_ONCE) return;
    if (events !== this.#lastEvents) {
      this.#lastEvents = events;
      this.#lastBytes = events.reduce(
        (sum, { kv }) => sum + EVENT_OBJECT_BYTES + (kv ? kv.key.length + kv.value.length : 0),
        0,
      );
      this.#totalBytes += this.#lastBytes;
    }
    this.#totalBytes += events.length * REFERENCE_BYTES;
    this.#bytesByWatcher.set(watcher, (this.#bytesByWatcher.get(watcher) ?? 0) + this.#lastBytes);
  }

  /** Returns the units of `Pace` for making a watcher's sink send its events. */
  unitsOf(watcher: Watcher): number {
    const bytes = this.#bytesByWatcher.get(watcher);
    return bytes === undefined ? 1 : RESPONSE_UNITS + bytes / BYTES_PER_UNIT;
  }

  /** Calls `send` for each of these watchers, in time slices. */
  *release(watchers: Iterable<Watcher>, send: (watcher: Watcher) => void): Slices<void> {
    const pace = new Pace();
    for (const watcher of watchers) {
      const units = this.unitsOf(watcher);
      this.#bytesByWatcher.delete(watcher);
      send(watcher);
      if (pace.shouldYield(units)) yield;
    }
  }

  *releaseAll(send: (watcher: Watcher) => void): Slices<void> {
    yield* this.release(this.#bytesByWatcher.keys(), send);
    this.#totalBytes = 0;
  }
}
