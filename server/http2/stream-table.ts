import { ChurnMap } from "../base/churn-map.ts";
import type { Stream } from "./stream.ts";

/** Must be a power of two. Most connections have fewer open streams than this. */
const SLOT_COUNT = 32;

/**
 * Maps IDs to streams. IDs are sequential, so a stream's slot is almost always free, and only collisions go into a map.
 * This avoids a garbage collection problem: on a connection with occasional requests, a map is promoted to the old
 * generation, and its discarded hash tables keep finished calls alive.
 */
export class StreamTable<Owner> {
  readonly #slots = Array.from<Stream<Owner> | undefined>({ length: SLOT_COUNT });
  readonly #overflow = new ChurnMap<number, Stream<Owner>>();
  #usedSlots = 0;

  get size(): number {
    return this.#usedSlots + this.#overflow.size;
  }

  get(id: number): Stream<Owner> | undefined {
    const stream = this.#slots[slotOf(id)];
    return stream?.id === id ? stream : this.#overflow.get(id);
  }

  /** Adds a stream. Its ID must not already be in the table. */
  add(stream: Stream<Owner>): void {
    const slot = slotOf(stream.id);
    if (this.#slots[slot]) this.#overflow.set(stream.id, stream);
    else {
      this.#slots[slot] = stream;
      this.#usedSlots++;
    }
  }

  delete(id: number): void {
    const slot = slotOf(id);
    if (this.#slots[slot]?.id === id) {
      this.#slots[slot] = undefined;
      this.#usedSlots--;
    } else this.#overflow.delete(id);
  }

  /** Yields the streams in no particular order. During iteration, streams may be deleted but not added. */
  *values(): Generator<Stream<Owner>> {
    for (const stream of this.#slots) if (stream) yield stream;
    yield* this.#overflow.values();
  }
}

/** Drops the lowest bit, because a client's stream IDs are always odd. */
function slotOf(id: number): number {
  return (id >>> 1) & (SLOT_COUNT - 1);
}
