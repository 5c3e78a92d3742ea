import type { Revision } from "../../lib/base/ids.ts";
import { packSubRevision, type RecordId, type RevisionKey } from "./revision.ts";
import { partitionPoint } from "../../lib/base/sorted-array.ts";

/** The 32-bit words of a pointer. `SUB` is a packed sub revision. */
const [MAIN_HIGH, MAIN_LOW, SUB, FILE, OFFSET, LENGTH, CRC, WORDS] = [0, 1, 2, 3, 4, 5, 6, 7] as const;
/** The bit of `MAIN_HIGH` that marks a record as damaged. A revision has at most 53 bits. */
const DAMAGED = 1 << 30;

export const POINTER_BYTES: number = 4 * WORDS;

/** The location and checksum of a record in a value file. */
export interface ValuePointer {
  /** The number in the value file's name. */
  readonly file: number;
  readonly offset: number;
  readonly length: number;
  /** The CRC-32C of the record. */
  readonly crc: number;
  /** Whether the record was damaged before a migration wrote it. Its checksum may then be wrong too. */
  readonly isDamaged?: boolean;
}

/**
 * A list of records' revisions, locations and checksums in one array, so that bulk work makes no object for a record.
 * Its bytes are also the content of a pointer row. They are little-endian, like every supported processor.
 */
export class Pointers {
  count = 0;
  #words: Uint32Array;

  constructor(capacity: number) {
    this.#words = new Uint32Array(capacity * WORDS);
  }

  static fromBytes(bytes: Uint8Array): Pointers {
    const pointers = new Pointers(bytes.length / POINTER_BYTES);
    pointers.count = bytes.length / POINTER_BYTES;
    pointers.bytes.set(bytes);
    return pointers;
  }

  get bytes(): Uint8Array {
    return new Uint8Array(this.#words.buffer, 0, this.count * POINTER_BYTES);
  }

  main(index: number): Revision {
    return (this.#word(index, MAIN_HIGH) & ~DAMAGED) * 2 ** 32 + this.#word(index, MAIN_LOW);
  }

  sub(index: number): number {
    return this.#word(index, SUB) >>> 1;
  }

  isTombstone(index: number): boolean {
    return (this.#word(index, SUB) & 1) === 1;
  }

  file(index: number): number {
    return this.#word(index, FILE);
  }

  offset(index: number): number {
    return this.#word(index, OFFSET);
  }

  length(index: number): number {
    return this.#word(index, LENGTH);
  }

  crc(index: number): number {
    return this.#word(index, CRC);
  }

  isDamaged(index: number): boolean {
    return (this.#word(index, MAIN_HIGH) & DAMAGED) !== 0;
  }

  revision(index: number): RevisionKey {
    return { main: this.main(index), sub: this.sub(index), isTombstone: this.isTombstone(index) };
  }

  pointer(index: number): ValuePointer {
    return { file: this.file(index), offset: this.offset(index), length: this.length(index), crc: this.crc(index) };
  }

  /** Returns the position of the first pointer at or after a revision. The list must be in the order of revisions. */
  lowerBound({ main, sub }: RecordId): number {
    return partitionPoint(this.count, (index) => (this.main(index) - main || this.sub(index) - sub) < 0);
  }

  isAt(index: number, { main, sub }: RecordId): boolean {
    return index < this.count && this.main(index) === main && this.sub(index) === sub;
  }

  push(revision: RevisionKey, { file, offset, length, crc, isDamaged }: ValuePointer): void {
    const at = this.#grow(1);
    const words = this.#words;
    words[at + MAIN_HIGH] = Math.floor(revision.main / 2 ** 32) | (isDamaged === true ? DAMAGED : 0);
    words[at + MAIN_LOW] = revision.main;
    words[at + SUB] = packSubRevision(revision);
    words[at + FILE] = file;
    words[at + OFFSET] = offset;
    words[at + LENGTH] = length;
    words[at + CRC] = crc;
  }

  /** Appends the pointers of another list from `from` up to, but not including, `to`. */
  pushFrom(other: Pointers, from: number, to = from + 1): void {
    let at = this.#grow(to - from);
    const words = this.#words;
    const source = other.#words;
    for (let word = from * WORDS; word < to * WORDS; word++) words[at++] = source[word] as number;
  }

  #word(index: number, field: number): number {
    return this.#words[index * WORDS + field] as number;
  }

  /** Adds some pointers, and returns the position of their first word. */
  #grow(count: number): number {
    const at = this.count * WORDS;
    this.count += count;
    if (this.count * WORDS > this.#words.length) {
      const words = new Uint32Array(2 * this.count * WORDS);
      words.set(this.#words);
      this.#words = words;
    }
    return at;
  }
}
