import type { KubeEvent, KubeList, KubeObject } from "./kube-api.ts";

/** Objects by `namespace/name` (or `name`), each with its resourceVersion. */
export type View = ReadonlyMap<string, string>;

/** The maximum number of recorded violations, which is enough to diagnose a failed run. */
const MAX_VIOLATIONS = 100;

/**
 * The state of a cache that starts from a list and applies every later event. An event that is inconsistent with the
 * state is recorded as a violation.
 */
export class WatchedState {
  readonly #objects = new Map<string, string>();
  readonly #violations: string[] = [];
  #last: { readonly resourceVersion: number; readonly type: KubeEvent["type"] } = { resourceVersion: 0, type: "ERROR" };
  /** The objects that were deleted at the last version. */
  readonly #deleted = new Set<string>();
  /** Those of them whose deletions the current watch is expected to repeat. */
  #repeats = new Set<string>();
  #events = 0;

  get view(): View {
    return this.#objects;
  }

  get violations(): readonly string[] {
    return this.#violations;
  }

  /** The number of changes received. */
  get events(): number {
    return this.#events;
  }

  /** The last version received. */
  get resourceVersion(): string {
    return String(this.#last.resourceVersion);
  }

  /**
   * Returns the version from which the next watch resumes. An expiring lease deletes several objects at one version, and
   * the API server may end a watch between them (kubernetes/kubernetes#110210). A watch that ended with a deletion
   * therefore resumes before it.
   */
  resume(): string {
    this.#repeats = new Set(this.#deleted);
    return String(this.#last.resourceVersion - (this.#last.type === "DELETED" ? 1 : 0));
  }

  /**
   * Replaces the state with a list. A list that is older than the last seen version is a violation, because time would
   * have gone backward.
   */
  list({ metadata, items }: KubeList): void {
    const resourceVersion = Number(metadata.resourceVersion);
    if (resourceVersion < this.#last.resourceVersion)
      this.#recordViolation(`after ${this.resourceVersion} came a list of ${metadata.resourceVersion}`);
    this.#advance(resourceVersion, "BOOKMARK");
    this.#objects.clear();
    for (const item of items) this.#objects.set(objectKey(item), item.metadata.resourceVersion);
  }

  /** Applies one event of a watch that started at `resume()`. */
  event({ type, object }: KubeEvent): void {
    if (type === "ERROR") return;
    const key = objectKey(object);
    if (type === "DELETED" && object.metadata.resourceVersion === this.resourceVersion && this.#repeats.delete(key))
      return;
    this.#checkOrder(type, Number(object.metadata.resourceVersion));
    if (type === "BOOKMARK") return;
    if (type === "DELETED") this.#deleted.add(key);
    this.#events++;
    const isKnown = this.#objects.has(key);
    if (isKnown === (type === "ADDED"))
      this.#recordViolation(
        `${type} of ${key} at ${object.metadata.resourceVersion}, which ${isKnown ? "was" : "was not"} there`,
      );
    if (type === "DELETED") this.#objects.delete(key);
    else this.#objects.set(key, object.metadata.resourceVersion);
  }

  /**
   * Checks that versions increase. A bookmark may repeat the last version. Consecutive deletions may also share a
   * version, because an expiring lease deletes several objects at once.
   */
  #checkOrder(type: KubeEvent["type"], resourceVersion: number): void {
    const last = this.#last;
    const mayBeEqual = type === "BOOKMARK" || (type === "DELETED" && last.type === "DELETED");
    if (resourceVersion < last.resourceVersion || (resourceVersion === last.resourceVersion && !mayBeEqual))
      this.#recordViolation(
        `after ${String(last.resourceVersion)} (${last.type}) came ${type} of ${String(resourceVersion)}`,
      );
    this.#advance(resourceVersion, type);
  }

  #advance(resourceVersion: number, type: KubeEvent["type"]): void {
    if (resourceVersion !== this.#last.resourceVersion) {
      this.#deleted.clear();
      this.#repeats.clear();
    }
    this.#last = { resourceVersion, type };
  }

  #recordViolation(message: string): void {
    if (this.#violations.length < MAX_VIOLATIONS) this.#violations.push(message);
  }
}

/** Returns the key that identifies an object within its resource. */
export function objectKey({ metadata: { namespace, name } }: KubeObject): string {
  return namespace === undefined ? name : `${namespace}/${name}`;
}

/** Converts a list to a view. */
export function listToView({ items }: KubeList): View {
  return new Map(items.map((item) => [objectKey(item), item.metadata.resourceVersion]));
}

/** Describes each difference between two views. `names` labels the views in the messages. */
export function differences(left: View, right: View, names: readonly [left: string, right: string]): readonly string[] {
  const keys = [...new Set([...left.keys(), ...right.keys()])].toSorted();
  const versionIn = (view: View, key: string): string => view.get(key) ?? "nothing";
  return keys
    .filter((key) => left.get(key) !== right.get(key))
    .map((key) => `${key}: ${names[0]} has ${versionIn(left, key)}, ${names[1]} ${versionIn(right, key)}`);
}
