import { assert, must } from "../../lib/base/assert.ts";
import { byteStringOfFirst } from "../../lib/base/byte-string.ts";
import type { ByteString } from "../../lib/base/byte-string.ts";
import type { Revision } from "../../lib/base/ids.ts";
import { packSubRevision } from "../../storage/backend/revision.ts";
import { freeNow } from "../../lib/base/free-now.ts";
import { toSmallInteger } from "../../lib/base/small-integer.ts";
import { BLOCK_KEYS, COLUMN_BYTES } from "./column-page.ts";
import type { ColumnPage, ColumnPages } from "./column-page.ts";
import { compareSuffix, copyPrefix, hasPrefix, sharedLength, commonPrefixLength } from "./key-prefix.ts";
import { keyVersion } from "./key-version.ts";
import type { KeyVersion } from "./key-version.ts";
import { FIXED_PAST_BYTES, PastVersions } from "./past-versions.ts";

const PACKED_SUB_COLUMN = BLOCK_KEYS;
const ROW_BYTES_COLUMN = 2 * BLOCK_KEYS;
/**
 * The spare capacity that a block's suffix array may always have. Beyond this size, the spare capacity is capped at the
 * used size. Otherwise a block with long keys would be much larger than necessary.
 */
const ALLOWED_SPARE_BYTES = 1024;
/** Up to this many bytes, a loop copies faster than a call to `set`. */
const MAX_LOOPED_BYTES = 128;
const NO_BYTES = new Uint8Array(0);
/** Holds a key while it becomes a string. An array for each key would cost several times as much as the string. */
const KEY_SCRATCH = new Uint8Array(1024);
/**
 * A block's fixed memory, which does not depend on its keys. It consists of the block's columns (one array per field of
 * a key), plus the V8 and allocator overhead for the block, its suffix array and its tree entry.
 */
export const FIXED_BLOCK_BYTES = COLUMN_BYTES + 448;
/** The number of additional keys to allocate capacity for, unless keys are being appended in order. */
const SPARE_KEYS = 8;
/**
 * The typical number of keys in a block whose keys arrive in random order, and its typical fraction of spare capacity.
 * The memory estimate for such a block assumes these values (see `KeyBlock.bytes`).
 */
const TYPICAL_KEYS = 44;
const TYPICAL_SPARE_FRACTION = 1 / 8;

/**
 * Returns the minimum fraction of a block's fixed memory that is included in its memory estimate. The fraction grows
 * with the number of keys once the block is half full, and reaches 1 at `TYPICAL_KEYS`.
 */
export function fixedMemoryFraction(keys: number): number {
  return Math.min(Math.max(keys, BLOCK_KEYS / 2), TYPICAL_KEYS) / TYPICAL_KEYS;
}

/**
 * A leaf of the in-memory key index. It stores consecutive keys and their versions in typed arrays. With an object per
 * key, the garbage collector would visit each one, and would pause for hundreds of milliseconds at a million keys.
 *
 * A position is a key's index in key order. A slot is the key's index in the columns, and is assigned in insertion
 * order. Slots are stable until the block's set of keys changes. The keys' common prefix is stored once, and their
 * suffixes are concatenated in slot order.
 */
export class KeyBlock {
  next: KeyBlock | undefined;
  previous: KeyBlock | undefined;
  readonly #pages: ColumnPages;
  #page: ColumnPage;
  #blockOffset: number;
  #count = 0;
  #prefix: ByteString = "";
  #suffixBytes: Uint8Array = NO_BYTES;
  #past: PastVersions | undefined;
  #accountedBytes = 0;
  /** Whether this block came from a split in the middle, which shows that its keys arrive out of order. */
  #isFromMiddleSplit = false;

  constructor(pages: ColumnPages) {
    this.#pages = pages;
    ({ page: this.#page, blockOffset: this.#blockOffset } = pages.take());
    this.#updateAccounting();
  }

  /**
   * Creates a block without spare capacity and links it after `previous`. Its key at position `i` is copied from slot
   * `slots[i]` of `sources[i]`.
   */
  static packed(
    pages: ColumnPages,
    previous: KeyBlock | undefined,
    sources: readonly KeyBlock[],
    slots: Uint8Array,
  ): KeyBlock {
    const block = new KeyBlock(pages);
    block.previous = previous;
    if (previous) previous.next = block;
    const first = must(sources[0]).keyInSlot(must(slots[0]));
    block.#prefix = copyPrefix(first, commonPrefixLength(first, must(sources.at(-1)).keyInSlot(must(slots.at(-1)))));
    const skip = block.#prefix.length;
    const used = sources.reduce((sum, source, i) => sum + source.keyLength(slots[i] as number) - skip, 0);
    block.#suffixBytes = new Uint8Array(used);
    for (let i = 0, offset = 0; i < slots.length; i++) {
      const [source, slot] = [sources[i] as KeyBlock, slots[i] as number];
      offset = source.copyKey(slot, skip, block.#suffixBytes, offset);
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
   * The estimated memory of this block, which counts toward the index's memory limit.
   *
   * At startup, all keys are repacked into dense blocks. Writes in random order then split nearly all of those blocks
   * within a short time. For keys that arrive in random order, the estimate is therefore the same regardless of how
   * full their block is. This keeps the estimate for the whole index from exceeding its value before the restart.
   */
  get bytes(): number {
    const [past, count] = [this.#past, this.#count];
    const fixedPastBytes = past ? FIXED_PAST_BYTES : 0;
    const fixedBytes = FIXED_BLOCK_BYTES + fixedPastBytes;
    const bytes =
      Math.ceil(fixedBytes * fixedMemoryFraction(count)) + this.#prefix.length + (past?.bytes ?? 0) - fixedPastBytes;
    if (!this.#isFromMiddleSplit) return bytes + this.#suffixBytes.length;
    const used = this.#usedBytes();
    const spareBytes = count < BLOCK_KEYS / 2 ? this.#suffixBytes.length - used : used * TYPICAL_SPARE_FRACTION;
    const splitBytes = (fixedBytes + this.#prefix.length) * Math.max(0, count / TYPICAL_KEYS - 1);
    return Math.ceil(bytes + used + spareBytes + splitBytes);
  }

  get isFull(): boolean {
    return this.#count === BLOCK_KEYS;
  }

  /** The keys' older versions, or undefined if there are none. */
  get past(): PastVersions | undefined {
    return this.#past;
  }

  slotAt(position: number): number {
    return this.#page.order[this.#blockOffset + position] as number;
  }

  keyAt(position: number): ByteString {
    return this.keyInSlot(this.slotAt(position));
  }

  keyInSlot(slot: number): ByteString {
    const length = this.keyLength(slot);
    const key = length <= KEY_SCRATCH.length ? KEY_SCRATCH : new Uint8Array(length);
    this.copyKey(slot, 0, key, 0);
    return byteStringOfFirst(key, length);
  }

  main(slot: number): Revision {
    return toSmallInteger(this.#page.numbers[(this.#blockOffset + slot) * 3] as number);
  }

  createRevision(slot: number): Revision {
    return toSmallInteger(this.#page.numbers[(this.#blockOffset + slot) * 3 + 1] as number);
  }

  version(slot: number): number {
    return toSmallInteger(this.#page.numbers[(this.#blockOffset + slot) * 3 + 2] as number);
  }

  isTombstone(slot: number): boolean {
    return (this.#readWord(PACKED_SUB_COLUMN + slot) & 1) === 1;
  }

  newest(slot: number): KeyVersion {
    const { numbers } = this.#page;
    const offset = (this.#blockOffset + slot) * 3;
    return keyVersion(
      numbers[offset] as number,
      this.#readWord(PACKED_SUB_COLUMN + slot),
      numbers[offset + 1] as number,
      numbers[offset + 2] as number,
      this.#readWord(ROW_BYTES_COLUMN + slot),
    );
  }

  /**
   * Returns a key's position. If the key is absent, returns the bitwise complement of its insertion position, which is
   * negative.
   */
  find(key: ByteString): number {
    const prefix = this.#prefix;
    if (!hasPrefix(key, prefix)) return key < prefix ? ~0 : ~this.#count;
    const bytes = this.#suffixBytes;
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

  /** Returns the first position whose key is not below `key`. */
  lowerBound(key: ByteString): number {
    const found = this.find(key);
    return found < 0 ? ~found : found;
  }

  /**
   * Returns the length of the common prefix of the key at `position` and the preceding key, which may be in the
   * previous block.
   */
  sharedWithPrevious(position: number): number {
    const { previous } = this;
    if (position === 0) return previous ? commonPrefixLength(previous.keyAt(previous.count - 1), this.keyAt(0)) : 0;
    return this.#sharedBetweenSlots(this.slotAt(position - 1), this.slotAt(position));
  }

  /** Inserts a new key at its position. The block must not be full. */
  insert(position: number, key: ByteString, version: KeyVersion): void {
    assert(!this.isFull, "a full block is split before a key is added");
    const hasCapacity =
      hasPrefix(key, this.#prefix) && this.#usedBytes() + key.length - this.#prefix.length <= this.#suffixBytes.length;
    if (!hasCapacity) this.#reallocateFor(key, position === this.#count && !this.#isFromMiddleSplit);
    const slot = this.#count;
    let offset = this.#usedBytes();
    for (let i = this.#prefix.length; i < key.length; i++) this.#suffixBytes[offset++] = key.charCodeAt(i);
    this.#count++;
    const { order, words } = this.#page;
    words[this.#blockOffset * 3 + slot] = offset;
    const from = this.#blockOffset + position;
    if (position < slot) order.copyWithin(from + 1, from, this.#blockOffset + slot);
    order[from] = slot;
    this.#write(slot, version);
    this.#updateAccounting();
  }

  /** Adds a new version of an existing key. */
  add(slot: number, version: KeyVersion): void {
    this.#past ??= new PastVersions();
    const { numbers } = this.#page;
    const offset = (this.#blockOffset + slot) * 3;
    this.#past.push(
      slot,
      numbers[offset] as number,
      this.#readWord(PACKED_SUB_COLUMN + slot),
      numbers[offset + 1] as number,
      numbers[offset + 2] as number,
      this.#readWord(ROW_BYTES_COLUMN + slot),
    );
    this.#write(slot, version);
    this.#updateAccounting();
  }

  /** Moves the keys from `position` on to a new block after this one, and returns the new block. */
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

  /** Keeps only the selected slots, of which there must be at least one. Also frees the memory of dropped versions. */
  retain(isKept: (slot: number) => boolean): void {
    const retainedSlots = this.#slots().filter(isKept);
    if (retainedSlots.length < this.#count) this.#load(this, retainedSlots);
    else this.#past = this.#past?.trimmed();
    this.#updateAccounting();
  }

  /** Removes the block from the linked list and releases its columns. */
  unlink(): void {
    if (this.previous) this.previous.next = this.next;
    if (this.next) this.next.previous = this.previous;
    this.#updateAccounting(0);
    this.#pages.release(this.#page, this.#blockOffset);
  }

  /**
   * Unlinks a block that is never read again, and frees its arrays immediately. If the arrays were left to the garbage
   * collector, they would double the memory use while the index is repacked.
   */
  discard(): void {
    this.unlink();
    freeNow(this.#suffixBytes);
    this.#past?.discard();
  }

  #updateAccounting(bytes = this.bytes): void {
    this.#pages.blockBytes += bytes - this.#accountedBytes;
    this.#accountedBytes = bytes;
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

  /** Returns the slots in key order. */
  #slots(): Uint8Array {
    return this.#page.order.slice(this.#blockOffset, this.#blockOffset + this.#count);
  }

  /**
   * Replaces this block's contents with the given slots of `source`, which may be this block. The slots must be in key
   * order.
   */
  #load(source: KeyBlock, slots: Uint8Array): void {
    const prefix = source.#commonPrefix(slots);
    let used = 0;
    for (const slot of slots) used += source.keyLength(slot) - prefix.length;
    const bytes = new Uint8Array(suffixCapacity(slots.length, used, false));
    const { page, blockOffset } = this.#pages.take();
    let offset = 0;
    for (let i = 0; i < slots.length; i++) {
      const slot = slots[i] as number;
      offset = source.copyKey(slot, prefix.length, bytes, offset);
      source.#copyColumns(slot, offset, page, blockOffset, i);
    }
    const past = source.#past?.copySlots(slots);
    this.#pages.release(this.#page, this.#blockOffset);
    this.#page = page;
    this.#blockOffset = blockOffset;
    this.#suffixBytes = bytes;
    this.#prefix = prefix;
    this.#count = slots.length;
    this.#past = past;
    this.#updateAccounting();
  }

  /**
   * Copies a key's columns to another block's columns. `to` is the key's new slot and position, and `end` is the new
   * end offset of its suffix.
   */
  #copyColumns(slot: number, end: number, page: ColumnPage, blockOffset: number, to: number): void {
    page.words[blockOffset * 3 + to] = end;
    page.order[blockOffset + to] = to;
    for (let i = 0; i < 3; i++) {
      page.numbers[(blockOffset + to) * 3 + i] = this.#page.numbers[(this.#blockOffset + slot) * 3 + i] as number;
    }
    page.words[blockOffset * 3 + PACKED_SUB_COLUMN + to] = this.#readWord(PACKED_SUB_COLUMN + slot);
    page.words[blockOffset * 3 + ROW_BYTES_COLUMN + to] = this.#readWord(ROW_BYTES_COLUMN + slot);
  }

  /** Reallocates the suffix array for a key that lacks the common prefix or does not fit. */
  #reallocateFor(key: ByteString, isAppend: boolean): void {
    const count = this.#count;
    const prefix = this.#prefixWith(key);
    const used = this.#usedBytes() + count * (this.#prefix.length - prefix.length);
    const needed = used + key.length - prefix.length;
    const bytes = new Uint8Array(
      count > 0 ? suffixCapacity(count + 1, needed, isAppend) : this.#initialCapacity(needed),
    );
    if (prefix.length === this.#prefix.length) bytes.set(this.#suffixBytes.subarray(0, used));
    else this.#copySuffixes(prefix.length, bytes, used);
    this.#suffixBytes = bytes;
    this.#prefix = prefix;
  }

  /**
   * Copies all keys without their first `skip` bytes, and updates their end offsets. `used` is the total size of the
   * result.
   */
  #copySuffixes(skip: number, bytes: Uint8Array, used: number): void {
    // Iterate backward, because a key's start is read from the previous slot's end offset, which must still be the old
    // one.
    for (let slot = this.#count - 1, end = used; slot >= 0; slot--) {
      const start = end - this.keyLength(slot) + skip;
      this.copyKey(slot, skip, bytes, start);
      this.#page.words[this.#blockOffset * 3 + slot] = end;
      end = start;
    }
  }

  /**
   * Returns the suffix capacity to allocate for a block's first key. A new block follows a full one, so its keys
   * probably resemble those of the previous block.
   */
  #initialCapacity(needed: number): number {
    const { previous } = this;
    return previous ? Math.max(needed, previous.#usedBytes()) : suffixCapacity(1, needed, true);
  }

  /**
   * Returns the common prefix after adding `key`. In an empty block, it is the part that `key` shares with the previous
   * block's prefix.
   */
  #prefixWith(key: ByteString): ByteString {
    const last = this.#count - 1;
    if (last >= 0) return copyPrefix(key, Math.min(this.#sharedWithKey(0, key), this.#sharedWithKey(last, key)));
    const { previous } = this;
    const previousPrefix = previous ? previous.#prefix : "";
    return key.startsWith(previousPrefix) ? previousPrefix : copyPrefix(key, commonPrefixLength(key, previousPrefix));
  }

  /** Returns the length of the common prefix of `key` and the key at `position`. */
  #sharedWithKey(position: number, key: ByteString): number {
    const shared = commonPrefixLength(key, this.#prefix);
    if (shared < this.#prefix.length) return shared;
    const slot = this.slotAt(position);
    return shared + sharedLength(key, shared, this.#suffixBytes, this.#start(slot), this.#end(slot));
  }

  /**
   * Returns the common prefix of the keys in these slots. The slots are in key order, so only the first and the last
   * key are compared.
   */
  #commonPrefix(slots: Uint8Array): ByteString {
    const first = slots[0] as number;
    const length = this.#sharedBetweenSlots(first, slots[slots.length - 1] as number);
    return length === this.#prefix.length ? this.#prefix : copyPrefix(this.keyInSlot(first), length);
  }

  /** Returns the length of the common prefix of the keys in two slots. */
  #sharedBetweenSlots(first: number, last: number): number {
    const bytes = this.#suffixBytes;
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

  /** Copies a key without its first `skip` bytes to `offset` in `into`. Returns the end offset. */
  copyKey(slot: number, skip: number, into: Uint8Array, offset: number): number {
    const bytes = this.#suffixBytes;
    const prefix = this.#prefix;
    let to = offset;
    for (let i = skip; i < prefix.length; i++) into[to++] = prefix.charCodeAt(i);
    const [start, end] = [this.#start(slot) + Math.max(0, skip - prefix.length), this.#end(slot)];
    if (end - start > MAX_LOOPED_BYTES) into.set(bytes.subarray(start, end), to);
    else for (let i = start; i < end; i++) into[to + i - start] = bytes[i] as number;
    return to + Math.max(0, end - start);
  }

  #readWord(offset: number): number {
    return this.#page.words[this.#blockOffset * 3 + offset] as number;
  }

  #start(slot: number): number {
    return slot === 0 ? 0 : this.#readWord(slot - 1);
  }

  #end(slot: number): number {
    return this.#readWord(slot);
  }

  #usedBytes(): number {
    return this.#start(this.#count);
  }
}

/**
 * Returns the capacity to allocate for `keys` suffixes of `used` bytes in total. It includes spare capacity unless the
 * block is full.
 */
function suffixCapacity(keys: number, used: number, isAppend: boolean): number {
  const spareKeys = Math.min(BLOCK_KEYS - keys, isAppend ? keys + 6 : SPARE_KEYS);
  return used + Math.min(Math.ceil((used / keys) * spareKeys), Math.max(used, ALLOWED_SPARE_BYTES));
}
