/** Where a client is. */
export interface Origin {
  readonly host: string;
  /** The same object for all calls of one connection. */
  readonly connection: object;
}

/** Clients that wait for something: hosts take turns, so do the connections of a host, and each connection keeps its order. */
export class FairQueue<T extends Origin> {
  /** Both maps are in the order of their turns. */
  readonly #hosts = new Map<string, Map<object, Set<T>>>();

  get isEmpty(): boolean {
    return this.#hosts.size === 0;
  }

  add(item: T): void {
    const connections = this.#hosts.get(item.host) ?? new Map<object, Set<T>>();
    connections.set(item.connection, (connections.get(item.connection) ?? new Set<T>()).add(item));
    this.#hosts.set(item.host, connections);
  }

  /** Whether it was waiting. */
  delete(item: T): boolean {
    const connections = this.#hosts.get(item.host);
    const items = connections?.get(item.connection);
    if (!connections || !items?.delete(item)) return false;
    if (items.size === 0) connections.delete(item.connection);
    if (connections.size === 0) this.#hosts.delete(item.host);
    return true;
  }

  /** What has waited longest on a connection. */
  firstOf(host: string, connection: object): T | undefined {
    return this.#hosts.get(host)?.get(connection)?.values().next().value;
  }

  /** Takes out the next one that may go. A connection whose first may not is passed over, and keeps its place. */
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
