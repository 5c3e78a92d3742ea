import type { RevisionKey } from "../backend/revision.ts";
import { RevisionMap } from "./revision-map.ts";

/** Reads that are remembered, at least. */
const READS_PER_GENERATION = 64;

/**
 * Lets a large read into the cache only when it comes for the second time (the doorkeeper of TinyLFU). Reads that never come again would
 * throw out what is hot, and their copies would cost a full collection for every few of them.
 */
export class Doorkeeper {
  #young = new RevisionMap<true>();
  #old = new RevisionMap<true>();
  #youngReads = 0;

  /** A read is known by the first record that it has to fetch. */
  admits({ main, sub }: RevisionKey): boolean {
    if (this.#young.get(main, sub) ?? this.#old.get(main, sub)) return true;
    if (this.#youngReads++ === READS_PER_GENERATION)
      [this.#old, this.#young, this.#youngReads] = [this.#young, new RevisionMap(), 1];
    this.#young.set(main, sub, true);
    return false;
  }
}
