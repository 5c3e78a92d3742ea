import { must } from "../../lib/base/assert.ts";
import { Load, subjectId, type Subject } from "./load.ts";

/**
 * Finds the heaviest subjects in a fixed amount of memory, with the Space-Saving sketch of Metwally, Agrawal and El Abbadi.
 * A subject that has more than `1 / capacity` of the total weight is always present. A row's amounts count from its
 * insertion, so they are never too high.
 */
export class HeavyHitters {
  readonly loads: Load[] = [];
  readonly #ids: string[] = [];
  readonly #slots = new Map<string, number>();
  /** Each row's weight, plus the most that its subject may have had before the insertion. */
  readonly #ranks: Float64Array;

  constructor(capacity: number) {
    this.#ranks = new Float64Array(capacity);
  }

  /** Adds weight to a subject, and returns its row for the caller to add the amounts. */
  add(subject: Subject, weight: number): Load {
    const id = subjectId(subject);
    const slot = this.#slots.get(id) ?? this.#insert(id, subject);
    const load = must(this.loads[slot]);
    (this.#ranks[slot] as number) += weight;
    load.weight += weight;
    load.samples++;
    return load;
  }

  /** Takes a free slot, or else that of the lowest rank. The new subject inherits that rank. */
  #insert(id: string, subject: Subject): number {
    const ranks = this.#ranks;
    let slot = this.loads.length;
    if (slot === ranks.length) {
      slot = 0;
      for (let other = 1; other < ranks.length; other++)
        if ((ranks[other] as number) < (ranks[slot] as number)) slot = other;
      this.#slots.delete(must(this.#ids[slot]));
    }
    this.loads[slot] = new Load(subject);
    this.#ids[slot] = id;
    this.#slots.set(id, slot);
    return slot;
  }
}

/** Adds up the loads of each subject, and returns the heaviest first. */
export function mergeLoads(loads: Iterable<Load>): readonly Load[] {
  const totals = new Map<string, Load>();
  for (const load of loads) {
    const id = subjectId(load.subject);
    const total = totals.get(id) ?? new Load(load.subject);
    total.add(load);
    totals.set(id, total);
  }
  return [...totals.values()].toSorted((a, b) => b.weight - a.weight);
}
