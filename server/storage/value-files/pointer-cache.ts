import { KEY_PREFIX } from "../backend/buckets.ts";
import { REVISION_BYTES } from "../backend/revision.ts";
import type { StoreOperation } from "../backend/store.ts";
import { readUint32 } from "../../lib/base/uint32.ts";
import { decodePointer, isPointerRow, type ValuePointer } from "../backend/value-pointer.ts";

/** The words of a slot: the revision, and then the pointer. A slot is empty if its file is 0. */
const [MAIN_HIGH, MAIN_LOW, SUB, FILE, OFFSET, LENGTH, CRC, SLOT_WORDS] = [0, 1, 2, 3, 4, 5, 6, 7] as const;
/** The number of slots that a revision may use. */
const WAYS = 4;

/**
 * Caches the pointers of recently written or read records. A hit saves the lookup in the row store, which costs as much
 * as reading the record. The cache is one set-associative table, so it adds no objects to V8's heap.
 */
export class PointerCache {
  readonly #sets: number;
  /** Allocated with the first pointer. */
  #table: Uint32Array | undefined;
  #evictions = 0;
  #batches = 0;

  constructor(maxPointers: number) {
    this.#sets = Math.ceil(maxPointers / WAYS);
  }

  /** The number of batches that have been written. A lookup passes its value from before the lookup to `addFound`. */
  get version(): number {
    return this.#batches;
  }

  get(key: Uint8Array): ValuePointer | undefined {
    const table = this.#table;
    const slot = table && isRecordKey(key) ? this.#find(table, key) : undefined;
    if (!table || slot === undefined) return undefined;
    return {
      file: table[slot + FILE] as number,
      offset: table[slot + OFFSET] as number,
      length: table[slot + LENGTH] as number,
      crc: table[slot + CRC] as number,
    };
  }

  /** Adds a pointer that a lookup has found, unless a batch may have replaced it since the lookup began. */
  addFound(key: Uint8Array, pointer: ValuePointer, version: number): void {
    if (version === this.#batches) this.#set(key, pointer);
  }

  /** Applies a batch that the row store has written. */
  onWritten(batch: readonly StoreOperation[]): void {
    this.#batches++;
    for (const { key, value } of batch) {
      if (value && isPointerRow(key, value)) this.#set(key, decodePointer(value));
      else this.#delete(key);
    }
  }

  #set(key: Uint8Array, { file, offset, length, crc }: ValuePointer): void {
    if (!isRecordKey(key)) return;
    const table = (this.#table ??= new Uint32Array(this.#sets * WAYS * SLOT_WORDS));
    const slot = this.#find(table, key) ?? this.#chooseSlot(table, key);
    table.set([readUint32(key, 1), readUint32(key, 5), readUint32(key, 14), file, offset, length, crc], slot);
  }

  #delete(key: Uint8Array): void {
    const table = this.#table;
    const slot = table && isRecordKey(key) ? this.#find(table, key) : undefined;
    if (table && slot !== undefined) table[slot + FILE] = 0;
  }

  #find(table: Uint32Array, key: Uint8Array): number | undefined {
    const mainLow = readUint32(key, 5);
    const sub = readUint32(key, 14);
    for (let way = 0, slot = this.#firstSlot(mainLow, sub); way < WAYS; way++, slot += SLOT_WORDS) {
      if (table[slot + MAIN_LOW] !== mainLow || table[slot + SUB] !== sub || table[slot + FILE] === 0) continue;
      if (table[slot + MAIN_HIGH] === readUint32(key, 1)) return slot;
    }
    return undefined;
  }

  /** Returns an empty slot of the key's set, or else a slot to evict. */
  #chooseSlot(table: Uint32Array, key: Uint8Array): number {
    const first = this.#firstSlot(readUint32(key, 5), readUint32(key, 14));
    for (let way = 0; way < WAYS; way++)
      if (table[first + way * SLOT_WORDS + FILE] === 0) return first + way * SLOT_WORDS;
    return first + (this.#evictions++ % WAYS) * SLOT_WORDS;
  }

  /** Consecutive revisions get consecutive sets, so a small store touches few pages of the table. */
  #firstSlot(mainLow: number, sub: number): number {
    return (((mainLow + Math.imul(sub, 0x9e3779b1)) >>> 0) % this.#sets) * WAYS * SLOT_WORDS;
  }
}

/** Checks for the store key of a put whose sub revision fits into a slot. */
function isRecordKey(key: Uint8Array): boolean {
  return key.length === 1 + REVISION_BYTES && key[0] === KEY_PREFIX && readUint32(key, 10) === 0;
}
