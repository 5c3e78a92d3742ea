import { ChurnMap } from "../base/churn-map.ts";
import type { Stream } from "./stream.ts";

/** A power of two. Most connections have fewer requests under way. */
const SLOTS = 32;

/**
 * Streams by their ids. Ids count up, so a stream nearly always finds the slot of its id free; only the others go into a map. The map of
 * a connection with a request now and then grows old, and the tables that it leaves behind keep calls alive that are long over.
 */
export class StreamTable<Owner> {
  readonly #slots = Array.from<Stream<Owner> | undefined>({ length: SLOTS });
  readonly #overflow = new ChurnMap<number, Stream<Owner>>();
  #usedSlots = 0;

  get size(): number {
    return this.#usedSlots + this.#overflow.size;
  }

  get(id: number): Stream<Owner> | undefined {
    const stream = this.#slots[slotOf(id)];
    return stream?.id === id ? stream : this.#overflow.get(id);
  }

  /** None with its id may be here. */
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

  /** In no order. Streams may be deleted meanwhile, but not added. */
  *values(): Generator<Stream<Owner>> {
    for (const stream of this.#slots) if (stream) yield stream;
    yield* this.#overflow.values();
  }
}

/** A client's ids are odd. */
function slotOf(id: number): number {
  return (id >>> 1) & (SLOTS - 1);
}
