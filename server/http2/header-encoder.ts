import { assert } from "../base/assert.ts";
import { headerField, type HeaderField } from "./header-field.ts";
import { HeaderTable, MAX_TABLE_BYTES } from "./header-table.ts";
import { STATIC_HEADERS } from "./static-headers.ts";

/** What is sent again and again: the other side is told to remember it. Made by `frequentField` only. */
const indexableFields = new WeakSet<HeaderField>();

/** A field that most answers carry, so that it takes one byte from the second time on. A few in a program, made at its start. */
export function frequentField(name: string, value: string): HeaderField {
  const field = headerField(name, value);
  indexableFields.add(field);
  return field;
}

/** Lists that are the same in many answers. */
const frequentLists = new WeakSet<readonly HeaderField[]>();

/** A whole block that many answers consist of. */
export function frequentFields(...fields: readonly HeaderField[]): readonly HeaderField[] {
  frequentLists.add(fields);
  return fields;
}

const staticIndexes = new Map(STATIC_HEADERS.map(({ name, value }, i) => [`${name}\n${value}`, i + 1]));
/** The first index of each name. */
const staticNames = new Map(STATIC_HEADERS.map(({ name }, i) => [name, i + 1] as const).toReversed());

/** Writes header blocks (HPACK, RFC 7541). They have to be sent in the order in which they were made. */
export class HeaderEncoder {
  readonly #table = new HeaderTable();
  #maxTableBytes = MAX_TABLE_BYTES;
  /** The smallest size since the last block, which the other side has to hear of. */
  #pendingTableSize: number | undefined;
  readonly #cachedBlocks = new Map<readonly HeaderField[], Uint8Array>();
  #cacheVersion = 0;

  /** The other side's SETTINGS_HEADER_TABLE_SIZE. */
  limitTable(bytes: number): void {
    const size = Math.min(bytes, MAX_TABLE_BYTES);
    if (size === this.#maxTableBytes) return;
    this.#maxTableBytes = size;
    this.#pendingTableSize = Math.min(size, this.#pendingTableSize ?? size);
  }

  /** A block of these fields. */
  encode(fields: readonly HeaderField[]): Uint8Array {
    if (this.#cacheVersion !== this.#table.version || this.#pendingTableSize !== undefined) this.#cachedBlocks.clear();
    const cached = this.#cachedBlocks.get(fields);
    if (cached) return cached;
    const bytes: number[] = [];
    this.#announceSize(bytes);
    const { version } = this.#table;
    for (const field of fields) this.#write(bytes, field);
    const block = Uint8Array.from(bytes);
    // What was made before means something else by now.
    if (version !== this.#table.version) this.#cachedBlocks.clear();
    this.#cacheVersion = this.#table.version;
    // A block that has changed the table cannot be sent again.
    if (version === this.#table.version && frequentLists.has(fields)) this.#cachedBlocks.set(fields, block);
    return block;
  }

  #announceSize(bytes: number[]): void {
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
    const nameIndex = staticNames.get(name) ?? 0;
    if (shouldIndex) writeInteger(bytes, 0x40, 0x3f, nameIndex);
    else writeInteger(bytes, 0x00, 0x0f, nameIndex);
    if (nameIndex === 0) writeString(bytes, name);
    writeString(bytes, value);
    if (shouldIndex) this.#table.add(field);
  }
}

/** RFC 7541, section 5.1; `mark` are the bits above the prefix. */
function writeInteger(bytes: number[], highBits: number, prefix: number, value: number): void {
  if (value < prefix) {
    bytes.push(highBits | value);
    return;
  }
  bytes.push(highBits | prefix);
  let rest = value - prefix;
  for (; rest >= 0x80; rest = Math.floor(rest / 0x80)) bytes.push((rest & 0x7f) | 0x80);
  bytes.push(rest);
}

/** As it is: what is sent often is sent by its index, and for the rest Huffman's code is not worth its time. */
function writeString(bytes: number[], text: string): void {
  writeInteger(bytes, 0x00, 0x7f, text.length);
  for (let i = 0; i < text.length; i++) {
    const code = text.charCodeAt(i);
    assert(code <= 0xff, "header strings hold one character a byte");
    bytes.push(code);
  }
}
