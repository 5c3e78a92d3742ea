import type { NodeId } from "../../lib/base/ids.ts";

/**
 * Tracks the current and the removed members, according to the entries that the state machine has applied. Incoming
 * peer traffic is checked against these lists.
 */
export class KnownMembers {
  readonly #current: Set<NodeId>;
  readonly #removed: Set<NodeId>;
  /** The peers that a new member communicates with before its log provides the membership. */
  readonly #initialPeers: ReadonlySet<NodeId>;

  constructor(lists: {
    readonly current: readonly NodeId[];
    readonly removed: readonly NodeId[];
    readonly initialPeers: readonly NodeId[];
  }) {
    this.#current = new Set(lists.current);
    this.#removed = new Set(lists.removed);
    this.#initialPeers = new Set(lists.initialPeers);
  }

  isKnown(id: NodeId): boolean {
    return this.#current.has(id) || this.#initialPeers.has(id);
  }

  isRemoved(id: NodeId): boolean {
    return this.#removed.has(id);
  }

  add(id: NodeId): void {
    this.#current.add(id);
  }

  /** Records a removal. It is permanent, because a removed ID is never reused. */
  remove(id: NodeId): void {
    this.#current.delete(id);
    this.#removed.add(id);
  }
}
