import { assert } from "../base/assert.ts";
import type { HeaderField } from "./header-field.ts";
import { STATIC_HEADERS } from "./static-headers.ts";

/** The size of a dynamic table unless somebody asks for less. */
export const MAX_TABLE_BYTES = 4096;
/** A field counts 32 bytes at least, so no table holds more. */
const MAX_FIELDS = MAX_TABLE_BYTES / 32;

/** The fields that both sides of a connection can name by a number: the static ones, then the dynamic ones, newest first. */
export class HeaderTable {
  /** As long as it stays the same, each index means the same. */
  version = 0;
  readonly #fields: (HeaderField | undefined)[] = Array.from({ length: MAX_FIELDS });
  #added = 0;
  #count = 0;
  #size = 0;
  #maxSize = MAX_TABLE_BYTES;

  /** The field at an index as HPACK counts, from 1; undefined: there is none. */
  at(index: number): HeaderField | undefined {
    if (index <= STATIC_HEADERS.length) return STATIC_HEADERS[index - 1];
    const age = index - STATIC_HEADERS.length;
    return age > this.#count ? undefined : this.#fields[(this.#added - age) % MAX_FIELDS];
  }

  /** The index of a dynamic field; undefined: it is not there, or no longer. */
  indexOf(field: HeaderField): number | undefined {
    for (let age = 1; age <= this.#count; age++)
      if (this.#fields[(this.#added - age) % MAX_FIELDS] === field) return STATIC_HEADERS.length + age;
    return undefined;
  }

  /** Adds a field and drops the oldest ones as room is needed; one that is too large empties the table. */
  add(field: HeaderField): void {
    this.version++;
    this.#shrinkTo(this.#maxSize - field.size);
    if (field.size > this.#maxSize) return;
    this.#fields[this.#added % MAX_FIELDS] = field;
    this.#added++;
    this.#count++;
    this.#size += field.size;
  }

  /** Changes how many bytes the dynamic fields may take. */
  resize(maxSize: number): void {
    assert(maxSize <= MAX_TABLE_BYTES, "the table does not exceed the advertised size");
    this.version++;
    this.#maxSize = maxSize;
    this.#shrinkTo(maxSize);
  }

  /** Whether there is no dynamic field. */
  get isEmpty(): boolean {
    return this.#count === 0;
  }

  #shrinkTo(size: number): void {
    while (this.#size > size && this.#count > 0) {
      const oldest = (this.#added - this.#count) % MAX_FIELDS;
      this.#size -= this.#fields[oldest]?.size ?? 0;
      this.#fields[oldest] = undefined;
      this.#count--;
    }
  }
}
