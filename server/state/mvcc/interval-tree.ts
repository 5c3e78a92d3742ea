import { must } from "../../lib/base/assert.ts";
import type { ByteString } from "../../lib/base/byte-string.ts";

interface Node<V> {
  readonly from: ByteString;
  /** The exclusive end, or undefined if the interval is unbounded. */
  readonly to: ByteString | undefined;
  readonly value: V;
  height: number;
  left: Node<V> | undefined;
  right: Node<V> | undefined;
  /** The largest `to` in this subtree. */
  maxTo: ByteString | undefined;
}

type Tree<V> = Node<V> | undefined;
type Side = "left" | "right";

/**
 * Maps key intervals [from, to) to values, and finds all intervals that contain a key. It is an AVL tree ordered by
 * interval, in which each node stores the largest end in its subtree. Clients choose the intervals, so the tree must
 * stay balanced for any input.
 */
export class IntervalTree<V> {
  #root: Tree<V>;
  #size = 0;

  get size(): number {
    return this.#size;
  }

  /** Returns the value of exactly this interval. */
  get(from: ByteString, to: ByteString | undefined): V | undefined {
    let node = this.#root;
    while (node) {
      const order = compareIntervals(from, to, node);
      if (order === 0) return node.value;
      node = order < 0 ? node.left : node.right;
    }
    return undefined;
  }

  /** Adds an interval, which must not be in the tree yet. */
  add(from: ByteString, to: ByteString | undefined, value: V): void {
    const node: Node<V> = { from, to, value, height: 1, left: undefined, right: undefined, maxTo: to };
    this.#root = insert(this.#root, node);
    this.#size++;
  }

  /** Removes an interval, which must be in the tree. */
  remove(from: ByteString, to: ByteString | undefined): void {
    this.#root = remove(this.#root, from, to);
    this.#size--;
  }

  /** Visits the values of all intervals that contain the key. */
  forEachContaining(key: ByteString, visit: (value: V) => void): void {
    visitContaining(this.#root, key, visit);
  }
}

function visitContaining<V>(node: Tree<V>, key: ByteString, visit: (value: V) => void): void {
  if (!node || (node.maxTo !== undefined && node.maxTo <= key)) return;
  visitContaining(node.left, key, visit);
  if (node.from > key) return;
  if (node.to === undefined || key < node.to) visit(node.value);
  visitContaining(node.right, key, visit);
}

function insert<V>(root: Tree<V>, node: Node<V>): Node<V> {
  if (!root) return node;
  if (compareIntervals(node.from, node.to, root) < 0) root.left = insert(root.left, node);
  else root.right = insert(root.right, node);
  return rebalance(root);
}

function remove<V>(root: Tree<V>, from: ByteString, to: ByteString | undefined): Tree<V> {
  if (!root) return undefined;
  const order = compareIntervals(from, to, root);
  if (order === 0) return joinSubtrees(root.left, root.right);
  if (order < 0) root.left = remove(root.left, from, to);
  else root.right = remove(root.right, from, to);
  return rebalance(root);
}

/** Joins the subtrees of a removed node. Its in-order successor replaces it. */
function joinSubtrees<V>(left: Tree<V>, right: Tree<V>): Tree<V> {
  if (!left || !right) return left ?? right;
  let successor = right;
  while (successor.left) successor = successor.left;
  successor.right = remove(right, successor.from, successor.to);
  successor.left = left;
  return rebalance(successor);
}

function rebalance<V>(node: Node<V>): Node<V> {
  const balanceFactor = heightOf(node.left) - heightOf(node.right);
  if (Math.abs(balanceFactor) <= 1) return updateNode(node);
  const [high, low] = balanceFactor > 0 ? (["left", "right"] as const) : (["right", "left"] as const);
  const child = must(node[high]);
  if (heightOf(child[low]) > heightOf(child[high])) node[high] = rotate(child, low, high);
  return rotate(node, high, low);
}

/** Rotates the subtree so that the child on side `up` becomes its root. */
function rotate<V>(node: Node<V>, up: Side, down: Side): Node<V> {
  const child = must(node[up]);
  node[up] = child[down];
  child[down] = updateNode(node);
  return updateNode(child);
}

function heightOf<V>(node: Tree<V>): number {
  return node?.height ?? 0;
}

function updateNode<V>(node: Node<V>): Node<V> {
  let max = node.to;
  if (node.left) max = maxEnd(max, node.left.maxTo);
  if (node.right) max = maxEnd(max, node.right.maxTo);
  node.maxTo = max;
  node.height = 1 + Math.max(heightOf(node.left), heightOf(node.right));
  return node;
}

function maxEnd(a: ByteString | undefined, b: ByteString | undefined): ByteString | undefined {
  if (a === undefined || b === undefined) return undefined;
  return a > b ? a : b;
}

function compareIntervals<V>(from: ByteString, to: ByteString | undefined, node: Node<V>): number {
  if (from !== node.from) return from < node.from ? -1 : 1;
  if (to === node.to) return 0;
  if (to === undefined) return 1;
  return node.to === undefined || to < node.to ? -1 : 1;
}
