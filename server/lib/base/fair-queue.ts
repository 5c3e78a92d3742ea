/** The host and connection that a request comes from. */
export interface Origin {
  readonly host: string;
  /** Identifies the connection. All calls on one connection pass the same object. */
  readonly connection: object;
}

/**
 * A queue of waiting clients. Hosts are served round-robin, and so are the connections of a host. The items of one
 * connection stay in order.
 */
export class FairQueue<T extends Origin> {
  /** The queued items by host and then by connection. Both maps are in the order in which their keys will be served. */
  readonly #hosts = new Map<string, Map<object, Set<T>>>();

  get isEmpty(): boolean {
    return this.#hosts.size === 0;
  }

  add(item: T): void {
    const connections = this.#hosts.get(item.host) ?? new Map<object, Set<T>>();
    connections.set(item.connection, (connections.get(item.connection) ?? new Set<T>()).add(item));
    this.#hosts.set(item.host, connections);
  }

  /** Removes the item, and returns whether it was queued. */
  delete(item: T): boolean {
    const connections = this.#hosts.get(item.host);
    const items = connections?.get(item.connection);
    if (!connections || !items?.delete(item)) return false;
    if (items.size === 0) connections.delete(item.connection);
    if (connections.size === 0) this.#hosts.delete(item.host);
    return true;
  }

  /** Returns the item that has waited longest on a connection. */
  firstOf(host: string, connection: object): T | undefined {
    return this.#hosts.get(host)?.get(connection)?.values().next().value;
  }

  /**
   * Removes and returns the next item that may proceed. A connection whose first item may not proceed is skipped, and
   * keeps its position.
   */
  take(mayProceed: (item: T) => boolean): T | undefined {
    for (const connections of this.#hosts.values()) {
      for (const [first] of connections.values()) {
        if (!first || !mayProceed(first)) continue;
        this.delete(first);
        moveToEnd(connections, first.connection);
        moveToEnd(this.#hosts, first.host);
        return first;
      }
    }
    return undefined;
  }
}

function moveToEnd<K, V>(map: Map<K, V>, key: K): void {
  const value = map.get(key);
  map.delete(key);
  if (value !== undefined) map.set(key, value);
}
