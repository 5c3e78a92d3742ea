import { FIELD_MANAGER } from "../types/names.ts";
import type { Clock, Timer } from "./clock.ts";
import type { KubeError } from "./kube-error.ts";
import type { KubeClient } from "./kube-client.ts";
import type { KubeObject } from "./kube-object.ts";
import { ObjectCache, type IndexFunction } from "./object-cache.ts";
import { keyOf } from "./object-key.ts";
import { Reflector } from "./reflector.ts";
import type { ResourceKind } from "./resource-kind.ts";

/** The dependencies and settings of an informer. */
export interface InformerOptions<T extends KubeObject> {
  readonly client: KubeClient;
  readonly kind: ResourceKind<T>;
  /** The namespaces to watch. Undefined means all. */
  readonly namespaces: readonly string[] | undefined;
  readonly labelSelector?: string;
  readonly indexes?: Readonly<Record<string, IndexFunction<T>>>;
  /** How often the handlers are notified of every object again, in case a change was mishandled. */
  readonly resyncPeriodMs: number;
  readonly clock: Clock;
  readonly random: () => number;
  readonly onProblem: (problem: string, error: KubeError) => void;
}

/** A handler of changes. It receives a key instead of an object, and reads the latest state from the cache. */
export type KeyHandler = (key: string) => void;

/** A handler of deletions. It receives the last version of the object. */
export type DeletionHandler = (object: KubeObject, kind: ResourceKind) => void;

/** Caches the objects of one kind, keeps them current with a watch, and notifies handlers of the keys that change. */
export class Informer<T extends KubeObject> {
  readonly #options: InformerOptions<T>;
  readonly #cache: ObjectCache<T>;
  readonly #handlers: KeyHandler[] = [];
  readonly #indexHandlers: { readonly valuesOf: IndexFunction<T>; readonly handler: KeyHandler }[] = [];
  readonly #deletionHandlers: DeletionHandler[] = [];
  readonly #reflectors: readonly Reflector<T>[];
  readonly #unsyncedReflectors: Set<number>;
  readonly #synced = Promise.withResolvers<void>();
  #resync: Timer | undefined;

  constructor(options: InformerOptions<T>) {
    this.#options = options;
    this.#cache = new ObjectCache(options.indexes ?? {}, (before, after) => this.#notify(before, after));
    const namespaces = options.namespaces ?? [undefined];
    this.#unsyncedReflectors = new Set(namespaces.keys());
    this.#reflectors = namespaces.map((namespace, index) => this.#createReflector(namespace, index));
  }

  /** Whether the initial list has been loaded. Until then, an object that is missing from the cache may still exist. */
  get hasSynced(): boolean {
    return this.#unsyncedReflectors.size === 0;
  }

  /** Resolves when the initial list has been loaded. */
  synced(): Promise<void> {
    return this.#synced.promise;
  }

  /** Returns the cached object with this key. */
  get(key: string): T | undefined {
    return this.#cache.get(key);
  }

  /** Returns all cached objects. */
  list(): readonly T[] {
    return this.#cache.list();
  }

  /** Returns the cached objects that have this value in an index. */
  byIndex(name: string, value: string): readonly T[] {
    return this.#cache.byIndex(name, value);
  }

  /** Registers a handler for the key of each object that is added, changed or deleted. */
  onChange(handler: KeyHandler): void {
    this.#handlers.push(handler);
  }

  /** Registers a handler for the index values, such as the owner, of each object that is added, changed or deleted. */
  onIndexChange(name: string, handler: KeyHandler): void {
    const valuesOf = this.#options.indexes?.[name];
    if (!valuesOf) throw new Error(`unknown index "${name}" of ${this.#options.kind.plural}`);
    this.#indexHandlers.push({ valuesOf, handler });
  }

  /** Registers a handler for each object that leaves the cache, or that another one of the same name replaces. */
  onDelete(handler: DeletionHandler): void {
    this.#deletionHandlers.push(handler);
  }

  /** Caches an object that the API server has just returned, so that the operator reads its own writes at once. */
  remember(object: T): void {
    this.#cache.remember(withOwnFieldsOnly(object));
  }

  /** Starts watching. An exception in a handler crashes the process. */
  start(): void {
    for (const reflector of this.#reflectors) void reflector.run();
    const { clock, resyncPeriodMs } = this.#options;
    this.#resync = clock.every(resyncPeriodMs, () => {
      for (const object of this.#cache.list()) this.#notify(undefined, object);
    });
  }

  /** Stops watching. The cache keeps its contents. */
  stop(): void {
    this.#resync?.cancel();
    for (const reflector of this.#reflectors) reflector.stop();
  }

  #createReflector(namespace: string | undefined, index: number): Reflector<T> {
    const { client, kind, labelSelector, clock, random, onProblem } = this.#options;
    return new Reflector<T>({
      client,
      kind,
      selection: {
        ...(namespace !== undefined && { namespace }),
        ...(labelSelector !== undefined && { labelSelector }),
      },
      clock,
      random,
      onProblem,
      sink: {
        onList: ({ items, resourceVersion }, wasRolledBack) => {
          this.#cache.replace({ items: items.map(withOwnFieldsOnly), resourceVersion }, namespace, wasRolledBack);
          this.#unsyncedReflectors.delete(index);
          if (this.hasSynced) this.#synced.resolve();
        },
        onEvent: ({ type, object }) => {
          if (type === "DELETED") this.#cache.remove(object);
          else this.#cache.put(withOwnFieldsOnly(object));
        },
      },
    });
  }

  #notify(before: T | undefined, after: T | undefined): void {
    const object = after ?? before;
    if (!object) return;
    if (before && (!after || after.metadata.uid !== before.metadata.uid))
      for (const handler of this.#deletionHandlers) handler(before, this.#options.kind);
    for (const handler of this.#handlers) handler(keyOf(object));
    for (const { valuesOf, handler } of this.#indexHandlers) {
      const values = new Set([...(before ? valuesOf(before) : []), ...(after ? valuesOf(after) : [])]);
      for (const value of values) handler(value);
    }
  }
}

/**
 * Drops the `managedFields` of other managers. They often make up half of an object, and the operator never reads them.
 */
function withOwnFieldsOnly<T extends KubeObject>(object: T): T {
  const { managedFields } = object.metadata;
  if (managedFields === undefined) return object;
  const ownEntries = managedFields.filter(({ manager }) => manager === FIELD_MANAGER);
  return { ...object, metadata: { ...object.metadata, managedFields: ownEntries } };
}
