import type { Revision } from "../../lib/base/ids.ts";

/**
 * The offsets of a slot's fields in `Shard.fields`: the sub revision, and the record's buffer, offset and length. WIDTH
 * is the number of fields. The main revision is stored separately.
 */
const [SUB, BUFFER, OFFSET, LENGTH, WIDTH] = [0, 1, 2, 3, 4];
const INITIAL_SLOTS = 64;
/** A shard covers about this many bytes of records, so that growing it takes at most a few milliseconds. */
const SHARD_BYTES = 4 * 1024 * 1024;
const MAX_SHARDS = 1024;
/** Marks a free slot. No record has this main revision. */
const FREE = -1;

/**
 * A hash table from revisions to records. It keeps each record as a position in its buffer, in typed arrays. An object
 * and a map entry per record would fill V8's heap, and every full collection would visit them.
 */
export class RecordTable {
  readonly #shards: (Shard | undefined)[];
  readonly #buffers: ArrayBufferLike[] = [];

  /** `expectedBytes` is the total size that the records are expected to reach. It only sets the number of shards. */
  constructor(expectedBytes: number) {
    const length = Math.min(Math.max(1, Math.ceil(expectedBytes / SHARD_BYTES)), MAX_SHARDS);
    this.#shards = Array.from({ length });
  }

  has(main: Revision, sub: number): boolean {
    const shard = this.#shards[main % this.#shards.length];
    return shard !== undefined && shard.mains[shard.slotOf(main, sub)] !== FREE;
  }

  get(main: Revision, sub: number): Uint8Array | undefined {
    const shard = this.#shards[main % this.#shards.length];
    if (!shard) return undefined;
    const slot = shard.slotOf(main, sub);
    if (shard.mains[slot] === FREE) return undefined;
    const [fields, base] = [shard.fields, slot * WIDTH];
    const buffer = this.#buffers[fields[base + BUFFER] as number] as ArrayBufferLike;
    return new Uint8Array(buffer, fields[base + OFFSET], fields[base + LENGTH]);
  }

  /** Adds a record that is not in the table yet. The table keeps the record's whole buffer alive. */
  add(main: Revision, sub: number, { buffer, byteOffset, length }: Uint8Array): void {
    if (this.#buffers.at(-1) !== buffer) this.#buffers.push(buffer);
    const shard = (this.#shards[main % this.#shards.length] ??= new Shard());
    shard.add(main, sub, this.#buffers.length - 1, byteOffset, length);
  }
}

/**
 * One shard of the table. It uses open addressing with linear probing. The number of slots is a power of two, and at
 * most half of them are used.
 */
class Shard {
  mains = new Float64Array(INITIAL_SLOTS).fill(FREE);
  fields = new Uint32Array(INITIAL_SLOTS * WIDTH);
  #count = 0;

  /** Returns the slot that holds the revision, or the free slot where it belongs. */
  slotOf(main: Revision, sub: number): number {
    const { mains, fields } = this;
    const mask = mains.length - 1;
    const mixed = Math.imul(main, 0x9e_37_79_b1) + Math.imul(sub, 0x85_eb_ca_6b);
    let slot = (mixed ^ (mixed >>> 15)) & mask;
    while (mains[slot] !== FREE && (mains[slot] !== main || fields[slot * WIDTH + SUB] !== sub))
      slot = (slot + 1) & mask;
    return slot;
  }

  add(main: Revision, sub: number, buffer: number, offset: number, length: number): void {
    if (2 * ++this.#count > this.mains.length) this.#grow();
    const slot = this.slotOf(main, sub);
    const [fields, base] = [this.fields, slot * WIDTH];
    this.mains[slot] = main;
    fields[base + SUB] = sub;
    fields[base + BUFFER] = buffer;
    fields[base + OFFSET] = offset;
    fields[base + LENGTH] = length;
  }

  #grow(): void {
    const { mains, fields } = this;
    this.mains = new Float64Array(2 * mains.length).fill(FREE);
    this.fields = new Uint32Array(2 * fields.length);
    for (let oldSlot = 0; oldSlot < mains.length; oldSlot++) {
      const main = mains[oldSlot] as number;
      if (main === FREE) continue;
      const slot = this.slotOf(main, fields[oldSlot * WIDTH + SUB] as number);
      this.mains[slot] = main;
      for (let field = 0; field < WIDTH; field++)
        this.fields[slot * WIDTH + field] = fields[oldSlot * WIDTH + field] as number;
    }
  }
}
