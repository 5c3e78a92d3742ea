import { assert, must } from "../base/assert.ts";
import { byteString } from "../base/byte-string.ts";
import type { ByteString } from "../base/byte-string.ts";
import type { Revision } from "../base/ids.ts";
import { packSubRevision } from "../backend/revision.ts";
import { freeNow } from "../base/free-now.ts";
import { integer } from "../base/integer.ts";
import { BLOCK_KEYS, COLUMN_BYTES } from "./column-page.ts";
import type { ColumnPage, ColumnPages } from "./column-page.ts";
import { compareSuffix, copyPrefix, sharedLength, commonPrefixLength } from "./key-prefix.ts";
import { keyVersion } from "./key-version.ts";
import type { KeyVersion } from "./key-version.ts";
import { FIXED_PAST_BYTES, PastVersions } from "./past-versions.ts";

const PACKED_SUB_COLUMN = BLOCK_KEYS;
const ROW_BYTES_COLUMN = 2 * BLOCK_KEYS;
/** Bytes to spare that are always allowed: with long keys a block would otherwise take much more than it needs. */
const ALLOWED_SPARE_BYTES = 1024;
/** Up to so many bytes a loop copies faster than a call. */
const MAX_LOOPED_BYTES = 128;
const NO_BYTES = new Uint8Array(0);
/** The columns, and what V8 and the allocator hold for a block, its array and its entry in the tree. */
export const FIXED_BLOCK_BYTES = COLUMN_BYTES + 448;
/** A block has room for this many more keys, unless keys are being appended to it. */
const SPARE_KEYS = 8;
/** A block of keys that are written in random order counts as if all such blocks had this many keys and this much room. */
const TYPICAL_KEYS = 44;
const TYPICAL_SPARE_SHARE = 1 / 8;

/** The share of its fixed memory that a block with so many keys counts at least. */
export function fixedShare(keys: number): number {
  return Math.min(Math.max(keys, BLOCK_KEYS / 2), TYPICAL_KEYS) / TYPICAL_KEYS;
}

/**
 * Some keys that follow each other, with their versions, in typed arrays: a leaf of the index. An object for each
 * key would cost the garbage collector a visit each, and with a million keys a pause of hundreds of milliseconds.
 *
 * A position counts the keys in their order; a slot is where a key's columns are, in the order of arrival, and
 * stays the same until the block changes its keys. What all keys begin with is stored once, the rests of the keys
 * follow each other in the order of slots.
 */
export class KeyBlock {
  next: KeyBlock | undefined;
  previous: KeyBlock | undefined;
  readonly #pages: ColumnPages;
  #page: ColumnPage;
  #blockOffset: number;
  #count = 0;
  #prefix: ByteString = "";
  #bytes: Uint8Array = NO_BYTES;
  #past: PastVersions | undefined;
  #countedBytes = 0;
  /** Whether this block came from a split in the middle, which shows that its keys arrive out of order. */
  #isFromMiddleSplit = false;

  constructor(pages: ColumnPages) {
    this.#pages = pages;
    ({ page: this.#page, blockOffset: this.#blockOffset } = pages.take());
    this.#updateAccounting();
  }

  /** A block with no spare room after `previous`. Its key at position `i` is a copy of that in `slots[i]` of `sources[i]`. */
  static packed(
    pages: ColumnPages,
    previous: KeyBlock | undefined,
    sources: readonly KeyBlock[],
    slots: Uint8Array,
  ): KeyBlock {
    const block = new KeyBlock(pages);
    block.previous = previous;
    if (previous) previous.next = block;
    const first = must(sources[0]).keyOf(must(slots[0]));
    block.#prefix = copyPrefix(first, commonPrefixLength(first, must(sources.at(-1)).keyOf(must(slots.at(-1)))));
    const skip = block.#prefix.length;
    const used = sources.reduce((sum, source, i) => sum + source.keyLength(slots[i] as number) - skip, 0);
    block.#bytes = new Uint8Array(used);
    for (let i = 0, offset = 0; i < slots.length; i++) {
      const [source, slot] = [sources[i] as KeyBlock, slots[i] as number];
      offset = source.#copyKey(slot, skip, block.#bytes, offset);
      source.#copyColumns(slot, offset, block.#page, block.#blockOffset, i);
    }
    block.#count = slots.length;
    const pastVersions = sources.map(({ past }) => past);
    block.#past = PastVersions.packed(pastVersions, slots);
    block.#updateAccounting();
    return block;
  }

  get count(): number {
    return this.#count;
  }

  /**
   * The memory that this block counts as. A start packs all blocks, and writes in random order then split nearly all of
   * them within a short time. Such keys therefore count the same however full their block is, so that the count of the
   * index does not rise above its level before the start.
   */
  get bytes(): number {
    const [past, count] = [this.#past, this.#count];
    const fixedPastBytes = past ? FIXED_PAST_BYTES : 0;
    const fixedBytes = FIXED_BLOCK_BYTES + fixedPastBytes;
    const bytes = Math.ceil(fixedBytes * fixedShare(count)) + this.#prefix.length + (past?.bytes ?? 0) - fixedPastBytes;
    if (!this.#isFromMiddleSplit) return bytes + this.#bytes.length;
    const used = this.#usedBytes();
    const spareBytes = count < BLOCK_KEYS / 2 ? this.#bytes.length - used : used * TYPICAL_SPARE_SHARE;
    const splitBytes = (fixedBytes + this.#prefix.length) * Math.max(0, count / TYPICAL_KEYS - 1);
    return Math.ceil(bytes + used + spareBytes + splitBytes);
  }

  get isFull(): boolean {
    return this.#count === BLOCK_KEYS;
  }

  /** Of the versions before the newest ones; undefined if there are none. */
  get past(): PastVersions | undefined {
    return this.#past;
  }

  slotAt(position: number): number {
    return this.#page.order[this.#blockOffset + position] as number;
  }

  keyAt(position: number): ByteString {
    return this.keyOf(this.slotAt(position));
  }

  keyOf(slot: number): ByteString {
    const key = new Uint8Array(this.keyLength(slot));
    this.#copyKey(slot, 0, key, 0);
    return byteString(key);
  }

  main(slot: number): Revision {
    return integer(this.#page.numbers[(this.#blockOffset + slot) * 3] as number);
  }

  createRevision(slot: number): Revision {
    return integer(this.#page.numbers[(this.#blockOffset + slot) * 3 + 1] as number);
  }

  version(slot: number): number {
    return integer(this.#page.numbers[(this.#blockOffset + slot) * 3 + 2] as number);
  }

  isTombstone(slot: number): boolean {
    return (this.#word(PACKED_SUB_COLUMN + slot) & 1) === 1;
  }

  newest(slot: number): KeyVersion {
    const { numbers } = this.#page;
    const offset = (this.#blockOffset + slot) * 3;
    return keyVersion(
      numbers[offset] as number,
      this.#word(PACKED_SUB_COLUMN + slot),
      numbers[offset + 1] as number,
      numbers[offset + 2] as number,
      this.#word(ROW_BYTES_COLUMN + slot),
    );
  }

  /** The position of a key; if it is not here, the complement of the one where it belongs, which is negative. */
  find(key: ByteString): number {
    const prefix = this.#prefix;
    if (!key.startsWith(prefix)) return key < prefix ? ~0 : ~this.#count;
    const bytes = this.#bytes;
    const { order, words } = this.#page;
    const blockOffset = this.#blockOffset;
    let low = 0;
    let high = this.#count;
    while (low < high) {
      const middle = (low + high) >> 1;
      const slot = order[blockOffset + middle] as number;
      const start = slot === 0 ? 0 : (words[3 * blockOffset + slot - 1] as number);
      const sign = compareSuffix(key, prefix.length, bytes, start, words[3 * blockOffset + slot] as number);
      if (sign === 0) return middle;
      if (sign > 0) low = middle + 1;
      else high = middle;
    }
    return ~low;
  }

  /** The first position whose key is not below `key`. */
  lowerBound(key: ByteString): number {
    const found = this.find(key);
    return found < 0 ? ~found : found;
  }

  /** How many bytes the key at a position shares with the key before it, which may be in the previous block. */
  sharedWithPrevious(position: number): number {
    const { previous } = this;
    if (position === 0) return previous ? commonPrefixLength(previous.keyAt(previous.count - 1), this.keyAt(0)) : 0;
    return this.#sharedBetweenSlots(this.slotAt(position - 1), this.slotAt(position));
  }

  /** A key that is not here comes to its position; the block must not be full. */
  insert(position: number, key: ByteString, version: KeyVersion): void {
    assert(!this.isFull, "a full block is split before a key is added");
    const hasCapacity =
      key.startsWith(this.#prefix) && this.#usedBytes() + key.length - this.#prefix.length <= this.#bytes.length;
    if (!hasCapacity) this.#reallocateFor(key, position === this.#count && !this.#isFromMiddleSplit);
    const slot = this.#count;
    let offset = this.#usedBytes();
    for (let i = this.#prefix.length; i < key.length; i++) this.#bytes[offset++] = key.charCodeAt(i);
    this.#count++;
    const { order, words } = this.#page;
    words[this.#blockOffset * 3 + slot] = offset;
    const from = this.#blockOffset + position;
    if (position < slot) order.copyWithin(from + 1, from, this.#blockOffset + slot);
    order[from] = slot;
    this.#write(slot, version);
    this.#updateAccounting();
  }

  /** A key that is here has a new version. */
  add(slot: number, version: KeyVersion): void {
    this.#past ??= new PastVersions();
    const { numbers } = this.#page;
    const offset = (this.#blockOffset + slot) * 3;
    this.#past.push(
      slot,
      numbers[offset] as number,
      this.#word(PACKED_SUB_COLUMN + slot),
      numbers[offset + 1] as number,
      numbers[offset + 2] as number,
      this.#word(ROW_BYTES_COLUMN + slot),
    );
    this.#write(slot, version);
    this.#updateAccounting();
  }

  /** Cuts the block in two: gives the keys from `position` on to a new block after this one. */
  split(position: number): KeyBlock {
    const right = new KeyBlock(this.#pages);
    right.next = this.next;
    right.previous = this;
    if (this.next) this.next.previous = right;
    this.next = right;
    if (position < this.#count) {
      const slots = this.#slots();
      this.#isFromMiddleSplit = right.#isFromMiddleSplit = true;
      right.#load(this, slots.subarray(position));
      this.#load(this, slots.subarray(0, position));
    }
    return right;
  }

  /** Leaves only the keys in some slots, at least one, and frees what versions took that have been dropped. */
  retain(isKept: (slot: number) => boolean): void {
    const retainedSlots = this.#slots().filter(isKept);
    if (retainedSlots.length < this.#count) this.#load(this, retainedSlots);
    else this.#past = this.#past?.trimmed();
    this.#updateAccounting();
  }

  /** The block has left the index. */
  unlink(): void {
    if (this.previous) this.previous.next = this.next;
    if (this.next) this.next.previous = this.previous;
    this.#updateAccounting(0);
    this.#pages.release(this.#page, this.#blockOffset);
  }

  /** Unlinks a block that is never read again, and frees its arrays. As garbage they would double a packed index. */
  discard(): void {
    this.unlink();
    freeNow(this.#bytes);
    this.#past?.discard();
  }

  #updateAccounting(bytes = this.bytes): void {
    this.#pages.blockBytes += bytes - this.#countedBytes;
    this.#countedBytes = bytes;
  }

  #write(slot: number, version: KeyVersion): void {
    const { numbers, words } = this.#page;
    const offset = (this.#blockOffset + slot) * 3;
    numbers[offset] = version.main;
    numbers[offset + 1] = version.createRevision;
    numbers[offset + 2] = version.version;
    words[this.#blockOffset * 3 + PACKED_SUB_COLUMN + slot] = packSubRevision(version);
    words[this.#blockOffset * 3 + ROW_BYTES_COLUMN + slot] = version.rowBytes;
  }

  /** In the order of their keys. */
  #slots(): Uint8Array {
    return this.#page.order.slice(this.#blockOffset, this.#blockOffset + this.#count);
  }

  /** Takes over keys of a block, which may be itself, from these slots, given in the order of keys. */
  #load(source: KeyBlock, slots: Uint8Array): void {
    const prefix = source.#commonPrefix(slots);
    let used = 0;
    for (const slot of slots) used += source.keyLength(slot) - prefix.length;
    const bytes = new Uint8Array(suffixCapacity(slots.length, used, false));
    const { page, blockOffset } = this.#pages.take();
    let offset = 0;
    for (let i = 0; i < slots.length; i++) {
      const slot = slots[i] as number;
      offset = source.#copyKey(slot, prefix.length, bytes, offset);
      source.#copyColumns(slot, offset, page, blockOffset, i);
    }
    const past = source.#past?.copySlots(slots);
    this.#pages.release(this.#page, this.#blockOffset);
    this.#page = page;
    this.#blockOffset = blockOffset;
    this.#bytes = bytes;
    this.#prefix = prefix;
    this.#count = slots.length;
    this.#past = past;
    this.#updateAccounting();
  }

  /** Copies a key's columns to the slot and position `to` of another place, where its bytes end at `end`. */
  #copyColumns(slot: number, end: number, page: ColumnPage, blockOffset: number, to: number): void {
    page.words[blockOffset * 3 + to] = end;
    page.order[blockOffset + to] = to;
    for (let i = 0; i < 3; i++) {
      page.numbers[(blockOffset + to) * 3 + i] = this.#page.numbers[(this.#blockOffset + slot) * 3 + i] as number;
    }
    page.words[blockOffset * 3 + PACKED_SUB_COLUMN + to] = this.#word(PACKED_SUB_COLUMN + slot);
    page.words[blockOffset * 3 + ROW_BYTES_COLUMN + to] = this.#word(ROW_BYTES_COLUMN + slot);
  }

  /** Makes the bytes ready for a key that does not begin as the others do, or that finds too little room. */
  #reallocateFor(key: ByteString, isAppend: boolean): void {
    const count = this.#count;
    const prefix = this.#prefixWith(key);
    const used = this.#usedBytes() + count * (this.#prefix.length - prefix.length);
    const needed = used + key.length - prefix.length;
    const bytes = new Uint8Array(
      count > 0 ? suffixCapacity(count + 1, needed, isAppend) : this.#initialCapacity(needed),
    );
    if (prefix.length === this.#prefix.length) bytes.set(this.#bytes.subarray(0, used));
    else this.#copySuffixes(prefix.length, bytes, used);
    this.#bytes = bytes;
    this.#prefix = prefix;
  }

  /** Writes all keys without their first `skip` bytes, which takes `used` bytes, and notes where each ends. */
  #copySuffixes(skip: number, bytes: Uint8Array, used: number): void {
    // From the last slot on, since where a key starts is known from the end of the one before.
    for (let slot = this.#count - 1, end = used; slot >= 0; slot--) {
      const start = end - this.keyLength(slot) + skip;
      this.#copyKey(slot, skip, bytes, start);
      this.#page.words[this.#blockOffset * 3 + slot] = end;
      end = start;
    }
  }

  /** The first key comes after a full block, and more like those of that one are likely to follow. */
  #initialCapacity(needed: number): number {
    const { previous } = this;
    return previous ? Math.max(needed, previous.#usedBytes()) : suffixCapacity(1, needed, true);
  }

  /** What all keys begin with once this one is here; for the first key what it shares with those before. */
  #prefixWith(key: ByteString): ByteString {
    const last = this.#count - 1;
    if (last >= 0) return copyPrefix(key, Math.min(this.#sharedWithKey(0, key), this.#sharedWithKey(last, key)));
    const { previous } = this;
    const before = previous ? previous.#prefix : "";
    return key.startsWith(before) ? before : copyPrefix(key, commonPrefixLength(key, before));
  }

  /** How many characters the key shares with the one at a position. */
  #sharedWithKey(position: number, key: ByteString): number {
    const shared = commonPrefixLength(key, this.#prefix);
    if (shared < this.#prefix.length) return shared;
    const slot = this.slotAt(position);
    return shared + sharedLength(key, shared, this.#bytes, this.#start(slot), this.#end(slot));
  }

  /** What the keys in these slots begin with: what the first and the last share. */
  #commonPrefix(slots: Uint8Array): ByteString {
    const first = slots[0] as number;
    const length = this.#sharedBetweenSlots(first, slots[slots.length - 1] as number);
    return length === this.#prefix.length ? this.#prefix : copyPrefix(this.keyOf(first), length);
  }

  /** How many bytes the keys in two slots share. */
  #sharedBetweenSlots(first: number, last: number): number {
    const bytes = this.#bytes;
    const start = this.#start(first);
    const shift = this.#start(last) - start;
    const end = Math.min(this.#end(first), this.#end(last) - shift);
    let offset = start;
    while (offset < end && bytes[offset] === bytes[offset + shift]) offset++;
    return this.#prefix.length + offset - start;
  }

  keyLength(slot: number): number {
    return this.#prefix.length + this.#end(slot) - this.#start(slot);
  }

  /** Writes the key's bytes from the one numbered `skip` on to `at`; returns where they end. */
  #copyKey(slot: number, skip: number, into: Uint8Array, offset: number): number {
    const bytes = this.#bytes;
    const prefix = this.#prefix;
    let to = offset;
    for (let i = skip; i < prefix.length; i++) into[to++] = prefix.charCodeAt(i);
    const [start, end] = [this.#start(slot) + Math.max(0, skip - prefix.length), this.#end(slot)];
    if (end - start > MAX_LOOPED_BYTES) into.set(bytes.subarray(start, end), to);
    else for (let i = start; i < end; i++) into[to + i - start] = bytes[i] as number;
    return to + Math.max(0, end - start);
  }

  #word(offset: number): number {
    return this.#page.words[this.#blockOffset * 3 + offset] as number;
  }

  #start(slot: number): number {
    return slot === 0 ? 0 : this.#word(slot - 1);
  }

  #end(slot: number): number {
    return this.#word(slot);
  }

  #usedBytes(): number {
    return this.#start(this.#count);
  }
}

/** How many bytes to take for so many rests of keys with so many bytes: room for more, as long as more may come. */
function suffixCapacity(keys: number, used: number, isAppend: boolean): number {
  const spareKeys = Math.min(BLOCK_KEYS - keys, isAppend ? keys + 6 : SPARE_KEYS);
  return used + Math.min(Math.ceil((used / keys) * spareKeys), Math.max(used, ALLOWED_SPARE_BYTES));
}
