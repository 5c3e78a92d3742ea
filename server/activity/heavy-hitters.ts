import { Load, subjectId, type Subject } from "./load.ts";

/**
 * Finds the heaviest subjects in a fixed amount of memory, with the Space-Saving sketch of Metwally, Agrawal and El Abbadi.
 * A subject that has more than `1 / capacity` of the total weight is always present. A row's amounts count from its
 * insertion, so they are never too high.
 */
export class HeavyHitters {
  readonly #capacity: number;
  readonly #rows = new Map<string, Row>();

  constructor(capacity: number) {
    this.#capacity = capacity;
  }

  get loads(): Iterable<Load> {
    return this.#rows.values();
  }

  /** Adds weight to a subject, and returns its row for the caller to add the amounts. */
  add(subject: Subject, weight: number): Load {
    const id = subjectId(subject);
    const row = this.#rows.get(id) ?? this.#insert(id, subject);
    row.weight += weight;
    row.samples++;
    return row;
  }

  #insert(id: string, subject: Subject): Row {
    const row = new Row(id, subject);
    if (this.#rows.size >= this.#capacity) {
      let lightest: Row | undefined;
      for (const other of this.#rows.values()) if (!lightest || other.rank < lightest.rank) lightest = other;
      if (lightest) this.#rows.delete(lightest.id);
      row.inheritedWeight = lightest?.rank ?? 0;
    }
    this.#rows.set(id, row);
    return row;
  }
}

class Row extends Load {
  readonly id: string;
  /** The most weight that the subject may have had before its insertion. */
  inheritedWeight = 0;

  constructor(id: string, subject: Subject) {
    super(subject);
    this.id = id;
  }

  get rank(): number {
    return this.weight + this.inheritedWeight;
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
