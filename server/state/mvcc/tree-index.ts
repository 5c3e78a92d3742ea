import { assert, must } from "../../lib/base/assert.ts";
import { byteString, bytesOf, type ByteString } from "../../lib/base/byte-string.ts";
import type { Revision } from "../../lib/base/ids.ts";
import type { Slices } from "../../lib/base/slices.ts";
import { insertAt, upperBound } from "../../lib/base/sorted-array.ts";
import { keyUnits } from "../../lib/base/pace.ts";
import { BLOCK_KEYS, ColumnPages } from "./column-page.ts";
import { KeyBlock } from "./key-block.ts";
import type { HistoryIndex } from "./key-history.ts";
import { KeyIndex } from "./key-index.ts";
import type { KeyRange } from "./key-range.ts";
import type { KeyVersion } from "./key-version.ts";
import { packBlocks } from "./pack-blocks.ts";

/** The maximum number of children of an inner node. */
const MAX_CHILDREN = 64;
/**
 * A block that a compaction reduces to this many keys or fewer is merged into its neighbors, unless the block is larger
 * than `MAX_MERGED_BYTES`.
 */
const SPARSE_KEYS = BLOCK_KEYS / 4;
const MAX_MERGED_BYTES = 16 * 1024;
const SLICE_SEPARATORS = 1000;

/**
 * An inner node. Each separator `keys[i]` is greater than all keys in `children[i]`, and at most the smallest key in
 * the next child.
 */
interface InnerNode {
  readonly keys: ByteString[];
  readonly children: Node[];
}

type Node = KeyBlock | InnerNode;

/** The result of splitting a node: the right half and the smallest key that belongs in it. */
interface Split {
  readonly key: ByteString;
  readonly right: Node;
}

/**
 * The index of all keys and their histories. It is a B+tree whose leaves are linked blocks of keys. A block is removed
 * when it becomes empty ("free at empty"), which keeps lookups logarithmic in the index's peak size.
 */
export class TreeIndex implements HistoryIndex {
  readonly #pages = new ColumnPages();
  #root: Node = new KeyBlock(this.#pages);
  #aliveCount = 0;
  /** The total length of the keys in inner nodes. */
  #separatorBytes = 0;
  /** The insertion point of the last key that `get` did not find, which is likely to be added next. */
  #lastMiss: { readonly key: ByteString; readonly block: KeyBlock; readonly position: number } | undefined;
  /** The last key that `get` found, which is likely to be looked up again for a write. */
  #lastHitKey: ByteString | undefined;
  #lastHit: KeyIndex | undefined;
  #generation = 0;

  /** A number that changes whenever the handles from `get` become invalid. */
  get generation(): number {
    return this.#generation;
  }

  /** The number of keys that currently exist. */
  get aliveCount(): number {
    return this.#aliveCount;
  }

  /** The estimated memory of the index, which counts toward the index's memory limit. */
  get bytes(): number {
    return this.#pages.blockBytes + this.#separatorBytes;
  }

  /** Returns a handle to a key's history. It is valid until a key is added to or removed from the index. */
  get(key: ByteString): KeyIndex | undefined {
    if (key === this.#lastHitKey) return this.#lastHit;
    if (key === this.#lastMiss?.key) return undefined;
    const block = this.#blockFor(key);
    const position = block.find(key);
    if (position >= 0) {
      this.#lastHitKey = key;
      this.#lastHit = new KeyIndex(block, block.slotAt(position));
      return this.#lastHit;
    }
    this.#lastMiss = { key, block, position: ~position };
    return undefined;
  }

  /**
   * Adds a version of a key. Versions must be added in revision order. `existing` is the result of `get` for that key.
   */
  add(key: ByteString, existing: KeyIndex | undefined, version: KeyVersion): void {
    if (existing?.isAlive) this.#aliveCount--;
    if (!version.isTombstone) this.#aliveCount++;
    if (existing) existing.add(version);
    else this.#insert(key, version);
  }

  /** Adds the first version of a key that sorts after all existing keys, without a search. */
  append(key: ByteString, version: KeyVersion): void {
    let node = this.#root;
    while (!(node instanceof KeyBlock)) node = node.children[node.children.length - 1] as Node;
    this.#lastMiss = { key, block: node, position: node.count };
    this.add(key, undefined, version);
  }

  /**
   * Visits at most `limit` keys, including deleted ones. A long key counts as several. Returns the rest of the range,
   * or undefined at its end. The visitor must not modify the index or retain the handle, which is reused for every
   * visit.
   */
  scan(range: KeyRange, limit: number, visit: (history: KeyIndex) => void): KeyRange | undefined {
    let block: KeyBlock | undefined = this.#blockFor(range.from);
    const history = new KeyIndex(block, 0);
    let position = block.lowerBound(range.from);
    let remaining = limit;
    while (block) {
      const end = range.to === undefined ? block.count : block.lowerBound(range.to);
      for (; position < end; position++) {
        if (remaining <= 0) return { from: block.keyAt(position), to: range.to, isSingle: false };
        const slot = block.slotAt(position);
        remaining -= keyUnits(block.keyLength(slot));
        visit(history.moveTo(block, slot));
      }
      if (end < block.count) return undefined;
      block = block.next;
      position = 0;
    }
    return undefined;
  }

  /**
   * Compacts keys, starting at `from`, until it has visited `limit` keys or dropped at least `maxDropped` versions.
   * Appends the dropped versions to `dropped`. Returns the key to resume from, or undefined at the end.
   */
  compact(
    from: ByteString,
    revision: Revision,
    limit: number,
    dropped: KeyVersion[],
    maxDropped = limit,
  ): ByteString | undefined {
    let block = this.#blockFor(from);
    const history = new KeyIndex(block, 0);
    let position = block.lowerBound(from);
    let remaining = limit;
    for (;;) {
      const { next, count } = block;
      const emptiedSlots = new Set<number>();
      for (; position < count && remaining > 0 && dropped.length < maxDropped; position++) {
        const slot = block.slotAt(position);
        remaining -= keyUnits(block.keyLength(slot));
        if (!history.moveTo(block, slot).compact(revision, dropped)) emptiedSlots.add(slot);
      }
      const resumeKey = position < count ? block.keyAt(position) : undefined;
      const nextBlockKey = next?.keyAt(0);
      this.#removeSlots(block, emptiedSlots);
      if (resumeKey !== undefined || nextBlockKey === undefined) return resumeKey;
      // A merge may have moved visited keys into the next block.
      block = this.#blockFor(nextBlockKey);
      position = block.lowerBound(nextBlockKey);
    }
  }

  /** Rebuilds the index in its smallest layout. Nothing else may use the index until the last slice has run. */
  *pack(): Slices<void> {
    const first = this.#blockFor("");
    if (first.count === 0) return;
    this.#invalidateHandles();
    this.#separatorBytes = 0;
    let level: Split[] = [];
    for (const block of yield* packBlocks(first, this.#pages)) {
      // The separator is the shortest prefix of the block's first key that is above all keys of the previous block.
      const length = block.previous ? block.sharedWithPrevious(0) + 1 : 0;
      this.#separatorBytes += length;
      level.push({ key: byteString(bytesOf(block.keyAt(0).slice(0, length))), right: block });
      if (level.length % SLICE_SEPARATORS === 0) yield;
    }
    while (level.length > 1) level = buildParentLevel(level);
    this.#root = must(level[0]).right;
  }

  #invalidateHandles(): void {
    this.#lastMiss = undefined;
    this.#lastHitKey = undefined;
    this.#generation++;
  }

  #blockFor(key: ByteString): KeyBlock {
    let node = this.#root;
    while (!(node instanceof KeyBlock)) node = node.children[upperBound(node.keys, key)] as Node;
    return node;
  }

  #insert(key: ByteString, version: KeyVersion): void {
    const lastMiss = this.#lastMiss;
    this.#invalidateHandles();
    if (lastMiss?.key === key && !lastMiss.block.isFull) {
      lastMiss.block.insert(lastMiss.position, key, version);
      return;
    }
    const split = this.#insertInto(this.#root, key, version);
    if (split) this.#root = { keys: [split.key], children: [this.#root, split.right] };
  }

  #insertInto(node: Node, key: ByteString, version: KeyVersion): Split | undefined {
    if (node instanceof KeyBlock) {
      const split = insertIntoBlock(node, key, version);
      this.#separatorBytes += split?.key.length ?? 0;
      return split;
    }
    const childIndex = upperBound(node.keys, key);
    const split = this.#insertInto(node.children[childIndex] as Node, key, version);
    if (!split) return undefined;
    insertAt(node.keys, childIndex, split.key);
    insertAt(node.children, childIndex + 1, split.right);
    return node.children.length > MAX_CHILDREN ? splitInner(node) : undefined;
  }

  /** Removes the keys in these slots, and frees the memory of dropped versions. */
  #removeSlots(block: KeyBlock, emptiedSlots: ReadonlySet<number>): void {
    this.#invalidateHandles();
    if (emptiedSlots.size === block.count) return this.#removeBlock(block);
    block.retain((slot) => !emptiedSlots.has(slot));
    if (emptiedSlots.size > 0 && block.count <= SPARSE_KEYS && block.bytes <= MAX_MERGED_BYTES) this.#merge(block);
  }

  /**
   * Moves a sparse block's keys into its neighbors. A block's columns have a fixed size, so deleting scattered keys
   * would otherwise free almost no memory.
   */
  #merge(block: KeyBlock): void {
    const histories = Array.from({ length: block.count }, (_, position) => {
      const history = new KeyIndex(block, block.slotAt(position));
      if (history.isAlive) this.#aliveCount--;
      return { key: history.key, versions: history.versionsBetween(-Infinity, Infinity) };
    });
    this.#removeBlock(block);
    for (const { key, versions } of histories) for (const version of versions) this.add(key, this.get(key), version);
  }

  #removeBlock(block: KeyBlock): void {
    if (block === this.#root) this.#root = new KeyBlock(this.#pages);
    else this.#removeFrom(this.#root, block.keyAt(0));
    block.unlink();
    let root = this.#root;
    while (!(root instanceof KeyBlock) && root.children.length === 1) root = must(root.children[0]);
    this.#root = root;
  }

  /** Removes the key's block from the subtree at `node`. Returns whether the node is now empty. */
  #removeFrom(node: Node, key: ByteString): boolean {
    if (node instanceof KeyBlock) return true;
    const childIndex = upperBound(node.keys, key);
    if (!this.#removeFrom(node.children[childIndex] as Node, key)) return false;
    node.children.splice(childIndex, 1);
    const [separator = ""] = node.keys.splice(Math.max(childIndex - 1, 0), 1);
    this.#separatorBytes -= separator.length;
    return node.children.length === 0;
  }
}

function insertIntoBlock(block: KeyBlock, key: ByteString, version: KeyVersion): Split | undefined {
  const found = block.find(key);
  assert(found < 0, "a key that is inserted is not in the index yet");
  const position = ~found;
  if (!block.isFull) {
    block.insert(position, key, version);
    return undefined;
  }
  // Keys that arrive in ascending order start a new block and leave this one full. If the next block is sparse, split
  // in the middle instead, to avoid creating another sparse block.
  const isAppend = position === BLOCK_KEYS && (block.next === undefined || block.next.count >= BLOCK_KEYS >> 1);
  const middle = isAppend ? BLOCK_KEYS : BLOCK_KEYS >> 1;
  const right = block.split(middle);
  if (isAppend || position > middle) right.insert(position - middle, key, version);
  else block.insert(position, key, version);
  return { key: right.keyAt(0), right };
}

/** Builds the level above these nodes. Each node is paired with the smallest key that belongs in it. */
function buildParentLevel(level: readonly Split[]): Split[] {
  return Array.from({ length: Math.ceil(level.length / MAX_CHILDREN) }, (_, parentIndex) => {
    const group = level.slice(parentIndex * MAX_CHILDREN, (parentIndex + 1) * MAX_CHILDREN);
    const right = { keys: group.slice(1).map(({ key }) => key), children: group.map((child) => child.right) };
    return { key: must(group[0]).key, right };
  });
}

function splitInner(node: InnerNode): Split {
  const half = node.children.length >> 1;
  const right: InnerNode = { keys: node.keys.splice(half), children: node.children.splice(half) };
  return { key: must(node.keys.pop()), right };
}
