import { assert } from "../../lib/base/assert.ts";
import { headerField, type HeaderField } from "./header-field.ts";
import { HeaderTable, MAX_TABLE_BYTES } from "./header-table.ts";
import { STATIC_HEADERS } from "./static-headers.ts";

/** The fields that are sent often enough to be added to the dynamic table. Only `frequentField` creates them. */
const indexableFields = new WeakSet<HeaderField>();

/**
 * Creates a field that most responses carry. After its first use on a connection, it is encoded in one byte. Create
 * only a few of these, at startup.
 */
export function frequentField(name: string, value: string): HeaderField {
  const field = headerField(name, value);
  indexableFields.add(field);
  return field;
}

/** Field lists that many responses share. Their encoded blocks are cached. */
const frequentLists = new WeakSet<readonly HeaderField[]>();

/** Marks a field list that many responses share, so that its encoded block is cached. */
export function frequentFields(...fields: readonly HeaderField[]): readonly HeaderField[] {
  frequentLists.add(fields);
  return fields;
}

const staticIndexes = new Map(STATIC_HEADERS.map(({ name, value }, i) => [`${name}\n${value}`, i + 1]));
/** The first index of each header name in the static table. */
const staticNameIndexes = new Map(STATIC_HEADERS.map(({ name }, i) => [name, i + 1] as const).toReversed());

/** Encodes header blocks (HPACK, RFC 7541). The blocks must be sent in the order in which they were encoded. */
export class HeaderEncoder {
  readonly #table = new HeaderTable();
  #maxTableBytes = MAX_TABLE_BYTES;
  /** The smallest table size since the last block. The next block must announce it to the client. */
  #pendingTableSize: number | undefined;
  readonly #cachedBlocks = new Map<readonly HeaderField[], Uint8Array>();
  #cacheVersion = 0;

  /** Applies the client's SETTINGS_HEADER_TABLE_SIZE. */
  limitTable(bytes: number): void {
    const size = Math.min(bytes, MAX_TABLE_BYTES);
    if (size === this.#maxTableBytes) return;
    this.#maxTableBytes = size;
    this.#pendingTableSize = Math.min(size, this.#pendingTableSize ?? size);
  }

  /** Encodes the fields as one header block. */
  encode(fields: readonly HeaderField[]): Uint8Array {
    if (this.#cacheVersion !== this.#table.version || this.#pendingTableSize !== undefined) this.#cachedBlocks.clear();
    const cached = this.#cachedBlocks.get(fields);
    if (cached) return cached;
    const bytes: number[] = [];
    this.#writeTableSizeUpdate(bytes);
    const { version } = this.#table;
    for (const field of fields) this.#write(bytes, field);
    const block = Uint8Array.from(bytes);
    // A table change invalidates the indexes in cached blocks.
    if (version !== this.#table.version) this.#cachedBlocks.clear();
    this.#cacheVersion = this.#table.version;
    // A block that has changed the table cannot be sent again.
    if (version === this.#table.version && frequentLists.has(fields)) this.#cachedBlocks.set(fields, block);
    return block;
  }

  #writeTableSizeUpdate(bytes: number[]): void {
    if (this.#pendingTableSize === undefined) return;
    this.#table.resize(this.#pendingTableSize);
    writeInteger(bytes, 0x20, 0x1f, this.#pendingTableSize);
    if (this.#pendingTableSize !== this.#maxTableBytes) {
      this.#table.resize(this.#maxTableBytes);
      writeInteger(bytes, 0x20, 0x1f, this.#maxTableBytes);
    }
    this.#pendingTableSize = undefined;
  }

  #write(bytes: number[], field: HeaderField): void {
    const { name, value } = field;
    const index =
      staticIndexes.get(`${name}\n${value}`) ?? (indexableFields.has(field) ? this.#table.indexOf(field) : undefined);
    if (index !== undefined) {
      writeInteger(bytes, 0x80, 0x7f, index);
      return;
    }
    const shouldIndex = indexableFields.has(field) && field.size <= this.#maxTableBytes;
    const nameIndex = staticNameIndexes.get(name) ?? 0;
    if (shouldIndex) writeInteger(bytes, 0x40, 0x3f, nameIndex);
    else writeInteger(bytes, 0x00, 0x0f, nameIndex);
    if (nameIndex === 0) writeString(bytes, name);
    writeString(bytes, value);
    if (shouldIndex) this.#table.add(field);
  }
}

/** Writes an integer (RFC 7541, section 5.1). `highBits` are the bits above the prefix. */
function writeInteger(bytes: number[], highBits: number, prefixMask: number, value: number): void {
  if (value < prefixMask) {
    bytes.push(highBits | value);
    return;
  }
  bytes.push(highBits | prefixMask);
  let rest = value - prefixMask;
  for (; rest >= 0x80; rest = Math.floor(rest / 0x80)) bytes.push((rest & 0x7f) | 0x80);
  bytes.push(rest);
}

/**
 * Writes a string without Huffman coding. Frequent fields are sent by index, and compressing the other fields is not
 * worth the CPU time.
 */
function writeString(bytes: number[], text: string): void {
  writeInteger(bytes, 0x00, 0x7f, text.length);
  for (let i = 0; i < text.length; i++) {
    const code = text.charCodeAt(i);
    assert(code <= 0xff, "each character of a header string fits in one byte");
    bytes.push(code);
  }
}
