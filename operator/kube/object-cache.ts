import type { ObjectList } from "./kube-client.ts";
import type { KubeObject } from "./kube-object.ts";
import { keyOf } from "./object-key.ts";
import { isOlder } from "./resource-version.ts";

/** The number of recent deletions that are remembered. Only a response that is still on its way can contradict one. */
const MAX_DELETIONS = 100;

/** Returns the values under which an index stores an object. */
export type IndexFunction<T> = (object: T) => readonly string[];

/**
 * Called for every change with the object before and after it. `before` is undefined for an addition, and `after` for a
 * deletion.
 */
export type ChangeListener<T> = (before: T | undefined, after: T | undefined) => void;

/**
 * Caches the objects of one kind, by key and by index. It ignores versions that are older than the cached one. An
 * object that the operator has just written and cached is therefore not replaced by a stale version while the watch
 * catches up.
 */
export class ObjectCache<T extends KubeObject> {
  readonly #objects = new Map<string, T>();
  /** The resource versions of the most recent deletions by key, oldest first. */
  readonly #deletions = new Map<string, string | undefined>();
  readonly #indexes: ReadonlyMap<
    string,
    { readonly valuesOf: IndexFunction<T>; readonly keys: Map<string, Set<string>> }
  >;
  readonly #onChange: ChangeListener<T>;

  constructor(indexes: Readonly<Record<string, IndexFunction<T>>>, onChange: ChangeListener<T>) {
    const entries = Object.entries(indexes);
    this.#indexes = new Map(entries.map(([name, valuesOf]) => [name, { valuesOf, keys: new Map() }]));
    this.#onChange = onChange;
  }

  get size(): number {
    return this.#objects.size;
  }

  /** Returns the object with this key. */
  get(key: string): T | undefined {
    return this.#objects.get(key);
  }

  /** Returns all objects. */
  list(): readonly T[] {
    return [...this.#objects.values()];
  }

  /** Returns the objects that have this value in an index. */
  byIndex(name: string, value: string): readonly T[] {
    const index = this.#indexes.get(name);
    if (!index) throw new Error(`unknown index "${name}": the indexes are ${[...this.#indexes.keys()].join(", ")}`);
    return [...(index.keys.get(value) ?? [])].flatMap((key) => this.#objects.get(key) ?? []);
  }

  /** Stores an object, unless the same or a newer version is cached. */
  put(object: T): void {
    const before = this.#objects.get(keyOf(object));
    const { resourceVersion } = object.metadata;
    if (before && isOlder(resourceVersion, before.metadata.resourceVersion)) return;
    if (before !== undefined && resourceVersion !== undefined && resourceVersion === before.metadata.resourceVersion)
      return;
    this.#set(keyOf(object), before, object);
  }

  /**
   * Stores an object from a response, unless the watch has reported its deletion first. No later event would remove such
   * an object.
   */
  remember(object: T): void {
    const deletedVersion = this.#deletions.get(keyOf(object));
    const { resourceVersion } = object.metadata;
    const isDeleted =
      deletedVersion !== undefined && (resourceVersion === deletedVersion || isOlder(resourceVersion, deletedVersion));
    if (!isDeleted) this.put(object);
  }

  /** Removes a deleted object, unless a newer one with the same name is cached. */
  remove(object: T): void {
    this.#deletions.delete(keyOf(object));
    this.#deletions.set(keyOf(object), object.metadata.resourceVersion);
    const [oldest = ""] = this.#deletions.keys();
    if (this.#deletions.size > MAX_DELETIONS) this.#deletions.delete(oldest);
    const before = this.#objects.get(keyOf(object));
    if (!before || isOlder(object.metadata.resourceVersion, before.metadata.resourceVersion)) return;
    this.#set(keyOf(object), before, undefined);
  }

  /**
   * Replaces the objects of one namespace, or of all namespaces, with a complete list. Cached objects that are newer
   * than the list are kept. If `wasRolledBack` is true, the list replaces them too, because the server has been rolled
   * back to an earlier state.
   */
  replace(list: ObjectList<T>, namespace: string | undefined, wasRolledBack: boolean): void {
    if (wasRolledBack) this.#deletions.clear();
    const isNewerThanList = ({ metadata }: T): boolean =>
      !wasRolledBack && isOlder(list.resourceVersion, metadata.resourceVersion);
    const listed = new Map(list.items.map((object) => [keyOf(object), object]));
    for (const [key, cached] of this.#objects) {
      const isInScope = namespace === undefined || cached.metadata.namespace === namespace;
      if (isInScope && !listed.has(key) && !isNewerThanList(cached)) this.#set(key, cached, undefined);
    }
    for (const [key, object] of listed) {
      const cached = this.#objects.get(key);
      const isSame = cached?.metadata.resourceVersion === object.metadata.resourceVersion;
      if (!cached || (!isSame && !isNewerThanList(cached))) this.#set(key, cached, object);
    }
  }

  #set(key: string, before: T | undefined, after: T | undefined): void {
    for (const { valuesOf, keys } of this.#indexes.values()) {
      for (const value of before ? valuesOf(before) : []) dropKey(keys, value, key);
      for (const value of after ? valuesOf(after) : []) addKey(keys, value, key);
    }
    if (after) this.#objects.set(key, after);
    else this.#objects.delete(key);
    this.#onChange(before, after);
  }
}

function addKey(keys: Map<string, Set<string>>, value: string, key: string): void {
  const keySet = keys.get(value);
  if (keySet) keySet.add(key);
  else keys.set(value, new Set([key]));
}

function dropKey(keys: Map<string, Set<string>>, value: string, key: string): void {
  const keySet = keys.get(value);
  keySet?.delete(key);
  if (keySet?.size === 0) keys.delete(value);
}
