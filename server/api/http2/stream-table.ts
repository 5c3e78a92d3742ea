import { ChurnMap } from "../../lib/base/churn-map.ts";
import type { Stream } from "./stream.ts";

/** The size of the slot array, which must be a power of two. Most connections have fewer open streams than this. */
const SLOT_COUNT = 32;

/**
 * Maps IDs to streams. Each stream is stored in a fixed array, in a slot that is derived from its ID. IDs are
 * sequential, so that slot is almost always free. A stream whose slot is occupied goes into an overflow map.
 *
 * Using only a map would cause a garbage collection problem. On a connection with occasional requests, the map is
 * promoted to V8's old generation, where its discarded hash tables keep finished calls in memory.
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

/** Returns the slot for a stream ID. The lowest bit is dropped, because a client's stream IDs are always odd. */
function slotOf(id: number): number {
  return (id >>> 1) & (SLOT_COUNT - 1);
}
