import { must } from "./assert.ts";
import type { ByteString } from "./byte-string.ts";
import { insertAt, lowerBound, upperBound } from "./sorted-array.ts";

/** The maximum number of entries in a leaf, and of children in an inner node. */
const MAX_NODE_WIDTH = 64;

interface Leaf<V> {
  readonly keys: ByteString[];
  readonly values: V[];
  next: Leaf<V> | undefined;
  previous: Leaf<V> | undefined;
}

/**
 * An inner node. `keys[i]` is greater than all keys of `children[i]`, and not greater than any key of `children[i +
 * 1]`.
 */
interface InnerNode<V> {
  readonly keys: ByteString[];
  readonly children: Node<V>[];
}

type Node<V> = Leaf<V> | InnerNode<V>;

/** The result of splitting a node: the right half, and the smallest key that belongs in it. */
interface Split<V> {
  readonly key: ByteString;
  readonly right: Node<V>;
}

/**
 * A map ordered by key, implemented as a B+tree with linked leaves. Deleting frees a node only when it is empty ("free
 * at empty"), which keeps lookups logarithmic in the largest size that the map ever had.
 */
export class SortedMap<V> {
  #root: Node<V> = newLeaf<V>();
  #size = 0;

  get size(): number {
    return this.#size;
  }

  get(key: ByteString): V | undefined {
    const leaf = this.#leafFor(key);
    const index = lowerBound(leaf.keys, key);
    return leaf.keys[index] === key ? leaf.values[index] : undefined;
  }

  set(key: ByteString, value: V): void {
    const split = this.#insert(this.#root, key, value);
    if (split) this.#root = { keys: [split.key], children: [this.#root, split.right] };
  }

  /** Deletes the key, and returns whether it was present. */
  delete(key: ByteString): boolean {
    const sizeBefore = this.#size;
    this.#remove(this.#root, key);
    let root = this.#root;
    while (isInner(root) && root.children.length === 1) root = must(root.children[0]);
    this.#root = root;
    return this.#size < sizeBefore;
  }

  /**
   * Visits the entries with from ≤ key < to in order. If `to` is undefined, the range has no upper bound. Stops after
   * `limit` entries, or once the visitor returns false. Returns the key to resume from, or undefined if the range is
   * complete. The visitor must not change the map.
   */
  scan(
    from: ByteString,
    to: ByteString | undefined,
    limit: number,
    visit: (key: ByteString, value: V) => unknown,
  ): ByteString | undefined {
    let leaf: Leaf<V> | undefined = this.#leafFor(from);
    let index = lowerBound(leaf.keys, from);
    let remaining = limit;
    while (leaf) {
      for (; index < leaf.keys.length; index++) {
        const key = leaf.keys[index] as ByteString;
        if (to !== undefined && key >= to) return undefined;
        if (remaining-- === 0) return key;
        if (visit(key, leaf.values[index] as V) === false) remaining = 0;
      }
      leaf = leaf.next;
      index = 0;
    }
    return undefined;
  }

  #leafFor(key: ByteString): Leaf<V> {
    let node = this.#root;
    while (isInner(node)) node = node.children[upperBound(node.keys, key)] as Node<V>;
    return node;
  }

  #insert(node: Node<V>, key: ByteString, value: V): Split<V> | undefined {
    if (!isInner(node)) return this.#insertIntoLeaf(node, key, value);
    const index = upperBound(node.keys, key);
    const split = this.#insert(node.children[index] as Node<V>, key, value);
    if (!split) return undefined;
    insertAt(node.keys, index, split.key);
    insertAt(node.children, index + 1, split.right);
    return node.children.length > MAX_NODE_WIDTH ? splitInner(node) : undefined;
  }

  #insertIntoLeaf(leaf: Leaf<V>, key: ByteString, value: V): Split<V> | undefined {
    const index = lowerBound(leaf.keys, key);
    if (leaf.keys[index] === key) {
      leaf.values[index] = value;
      return undefined;
    }
    this.#size++;
    insertAt(leaf.keys, index, key);
    insertAt(leaf.values, index, value);
    if (leaf.keys.length <= MAX_NODE_WIDTH) return undefined;
    // Splitting at the end keeps the leaves full when keys are inserted in ascending order.
    const isAppend = leaf.next === undefined && index === MAX_NODE_WIDTH;
    return splitLeaf(leaf, isAppend ? MAX_NODE_WIDTH : MAX_NODE_WIDTH >> 1);
  }

  /** Removes the key from a subtree, and returns whether the subtree has become empty. */
  #remove(node: Node<V>, key: ByteString): boolean {
    if (!isInner(node)) return this.#removeFromLeaf(node, key);
    const index = upperBound(node.keys, key);
    if (!this.#remove(node.children[index] as Node<V>, key)) return false;
    node.children.splice(index, 1);
    node.keys.splice(Math.max(index - 1, 0), 1);
    return node.children.length === 0;
  }

  #removeFromLeaf(leaf: Leaf<V>, key: ByteString): boolean {
    const index = lowerBound(leaf.keys, key);
    if (leaf.keys[index] !== key) return false;
    this.#size--;
    leaf.keys.splice(index, 1);
    leaf.values.splice(index, 1);
    if (leaf.keys.length > 0 || leaf === this.#root) return false;
    if (leaf.previous) leaf.previous.next = leaf.next;
    if (leaf.next) leaf.next.previous = leaf.previous;
    return true;
  }
}

function newLeaf<V>(): Leaf<V> {
  return { keys: [], values: [], next: undefined, previous: undefined };
}

function isInner<V>(node: Node<V>): node is InnerNode<V> {
  return "children" in node;
}

function splitLeaf<V>(leaf: Leaf<V>, index: number): Split<V> {
  const right: Leaf<V> = {
    keys: leaf.keys.splice(index),
    values: leaf.values.splice(index),
    next: leaf.next,
    previous: leaf,
  };
  if (leaf.next) leaf.next.previous = right;
  leaf.next = right;
  return { key: must(right.keys[0]), right };
}

function splitInner<V>(node: InnerNode<V>): Split<V> {
  const half = node.children.length >> 1;
  const right: InnerNode<V> = { keys: node.keys.splice(half), children: node.children.splice(half) };
  return { key: must(node.keys.pop()), right };
}
