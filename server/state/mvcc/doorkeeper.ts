import type { RevisionKey } from "../../storage/backend/revision.ts";
import { RevisionMap } from "./revision-map.ts";

/** The number of reads in one generation. Two generations are kept, so at least this many recent reads are tracked. */
const READS_PER_GENERATION = 64;

/**
 * Admits a large read to the cache only on its second occurrence, like the doorkeeper in TinyLFU. One-time reads would
 * evict hot records, and copying their records would cause a full garbage collection every few reads.
 */
export class Doorkeeper {
  #young = new RevisionMap<true>();
  #old = new RevisionMap<true>();
  #youngReads = 0;

  /**
   * Checks whether a read was seen recently, and records it if not. A read is identified by one of the records that it
   * must fetch.
   */
  admits({ main, sub }: RevisionKey): boolean {
    if (this.#young.get(main, sub) ?? this.#old.get(main, sub)) return true;
    if (this.#youngReads++ === READS_PER_GENERATION)
      [this.#old, this.#young, this.#youngReads] = [this.#young, new RevisionMap(), 1];
    this.#young.set(main, sub, true);
    return false;
  }
}
