import { assert } from "../../lib/base/assert.ts";
import type { HeaderField } from "./header-field.ts";
import { STATIC_HEADERS } from "./static-headers.ts";

/** The size of a dynamic table, unless the client requests a smaller one. */
export const MAX_TABLE_BYTES = 4096;
/** Every field counts as at least 32 bytes, so no table holds more fields than this. */
const MAX_FIELDS = MAX_TABLE_BYTES / 32;

/** The HPACK index table: the static fields, followed by the dynamic fields from newest to oldest. */
export class HeaderTable {
  /** Incremented on every change. Indexes keep their meaning while the version stays the same. */
  version = 0;
  /** A ring that grows to `MAX_FIELDS` slots. Most connections need only a few. */
  readonly #fields: (HeaderField | undefined)[] = [];
  #totalAdded = 0;
  #count = 0;
  #size = 0;
  #maxSize = MAX_TABLE_BYTES;

  /** Returns the field at a 1-based HPACK index, or undefined if there is none. */
  at(index: number): HeaderField | undefined {
    if (index <= STATIC_HEADERS.length) return STATIC_HEADERS[index - 1];
    const age = index - STATIC_HEADERS.length;
    return age > this.#count ? undefined : this.#fields[(this.#totalAdded - age) % MAX_FIELDS];
  }

  /** Returns the index of a dynamic field, or undefined if it was never added or has been evicted. */
  indexOf(field: HeaderField): number | undefined {
    for (let age = 1; age <= this.#count; age++)
      if (this.#fields[(this.#totalAdded - age) % MAX_FIELDS] === field) return STATIC_HEADERS.length + age;
    return undefined;
  }

  /** Adds a field, evicting the oldest ones as needed. A field larger than the table empties it. */
  add(field: HeaderField): void {
    this.version++;
    this.#shrinkTo(this.#maxSize - field.size);
    if (field.size > this.#maxSize) return;
    this.#fields[this.#totalAdded % MAX_FIELDS] = field;
    this.#totalAdded++;
    this.#count++;
    this.#size += field.size;
  }

  /** Sets the maximum size of the dynamic table. */
  resize(maxSize: number): void {
    assert(maxSize <= MAX_TABLE_BYTES, "the table does not exceed the advertised size");
    this.version++;
    this.#maxSize = maxSize;
    this.#shrinkTo(maxSize);
  }

  /** Whether the dynamic table is empty. */
  get isEmpty(): boolean {
    return this.#count === 0;
  }

  #shrinkTo(size: number): void {
    while (this.#size > size && this.#count > 0) {
      const oldest = (this.#totalAdded - this.#count) % MAX_FIELDS;
      this.#size -= this.#fields[oldest]?.size ?? 0;
      this.#fields[oldest] = undefined;
      this.#count--;
    }
  }
}
