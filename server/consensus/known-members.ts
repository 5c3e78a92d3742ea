import type { NodeId } from "../base/ids.ts";

/** Who is a member and who was one, as far as the state's side has applied the log. Peers are judged by it. */
export class KnownMembers {
  readonly #current: Set<NodeId>;
  readonly #removed: Set<NodeId>;
  /** Whom a fresh member talks to before its log tells it. */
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

  /** For good: no id comes back. */
  remove(id: NodeId): void {
    this.#current.delete(id);
    this.#removed.add(id);
  }
}
