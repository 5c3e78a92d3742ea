import { hash } from "node:crypto";
import { FIELD_MANAGER } from "../types/names.ts";
import { SHORT_CALL_LIMITS } from "./api-call.ts";
import type { KubeClient } from "./kube-client.ts";
import type { KubeObject, DesiredKubeObject } from "./kube-object.ts";
import { keyText } from "./object-key.ts";
import type { ResourceKind } from "./resource-kind.ts";

/**
 * The maximum number of objects that the applier tracks. Beyond this limit it drops the oldest entry, so that object is
 * applied once more.
 */
const MAX_TRACKED_OBJECTS = 20_000;

/** The cache that receives the API server's response to a write. This is usually the informer of the object's kind. */
export interface WriteThroughCache<T extends KubeObject> {
  remember(object: T): void;
}

/** The precondition of an apply: none, or that the object has not changed since it was observed. */
export type ApplyGuard = "none" | "unchanged";

/** Digests of the applied object together with the fields that the operator owned right afterwards. */
interface AppliedDigests {
  /**
   * The digest with all fields in their original order. It nearly always matches, and sorting the fields is many times
   * more expensive.
   */
  readonly unsorted: string;
  readonly sorted: string;
}

/**
 * Performs server-side apply, and skips writes that would change nothing. It records the object that it applied and the
 * fields that the operator owned afterwards. While both stay the same, it sends no request.
 *
 * The API server revokes the ownership of a field as soon as another client changes or removes it. Ownership therefore
 * reveals drift, while defaults and fields added by admission do not count as drift. After a restart each object is
 * applied once, which has no effect on the server if nothing differs.
 */
export class Applier {
  readonly #client: KubeClient;
  readonly #applied = new Map<string, AppliedDigests>();

  constructor(client: KubeClient) {
    this.#client = client;
  }

  /** Checks whether the object still matches the last apply, so that `apply` would send no request. */
  isApplied(kind: ResourceKind, desired: DesiredKubeObject, live: KubeObject): boolean {
    return isApplied(this.#applied.get(appliedKey(kind, desired)), live, desired);
  }

  /**
   * Applies the desired object, stores the response in `cache` and returns it. Returns `live` if no write is needed.
   * `live` is the object as last observed, or undefined if it does not exist.
   *
   * With the guard `unchanged`, the write fails with `Conflict` if the object has changed since it was observed. Use it
   * for values that were derived from the observation, such as a replica count.
   */
  async apply<T extends KubeObject>(
    kind: ResourceKind<T>,
    desired: DesiredKubeObject,
    live: T | undefined,
    cache: WriteThroughCache<T>,
    guard: ApplyGuard = "none",
  ): Promise<T> {
    const key = appliedKey(kind, desired);
    if (live && isApplied(this.#applied.get(key), live, desired)) return live;
    // Force the apply only if the object is known to exist. Otherwise it could take over an object that another client
    // has just created.
    const object = await this.#client.apply(
      kind,
      live && guard === "unchanged" ? withResourceVersion(live, desired) : desired,
      {
        force: live !== undefined,
        ...SHORT_CALL_LIMITS,
      },
    );
    const state = [desired, appliedFields(object)];
    this.#record(key, { unsorted: digest(JSON.stringify(state)), sorted: digest(stableStringify(state)) });
    cache.remember(object);
    return object;
  }

  /** Drops the record of an object that was deleted. */
  forget(kind: ResourceKind, deleted: KubeObject): void {
    this.#applied.delete(appliedKey(kind, deleted));
  }

  #record(key: string, applied: AppliedDigests): void {
    this.#applied.delete(key);
    this.#applied.set(key, applied);
    if (this.#applied.size <= MAX_TRACKED_OBJECTS) return;
    const [oldest] = this.#applied.keys();
    if (oldest !== undefined) this.#applied.delete(oldest);
  }
}

/** Adds the observed resource version, so that the API server rejects the write if the object has changed since. */
function withResourceVersion(
  { metadata: { resourceVersion } }: KubeObject,
  desired: DesiredKubeObject,
): DesiredKubeObject {
  const metadata = { ...desired.metadata, ...(resourceVersion !== undefined && { resourceVersion }) };
  return { ...desired, metadata };
}

function isApplied(applied: AppliedDigests | undefined, live: KubeObject, desired: DesiredKubeObject): boolean {
  if (!applied || live.metadata.deletionTimestamp !== undefined) return false;
  const state = [desired, appliedFields(live)];
  return applied.unsorted === digest(JSON.stringify(state)) || applied.sorted === digest(stableStringify(state));
}

/** Returns the fields that the API server records as applied by the operator. */
function appliedFields({ metadata }: KubeObject): unknown {
  const entries = metadata.managedFields?.filter(
    ({ manager, operation, subresource }) =>
      manager === FIELD_MANAGER && operation === "Apply" && (subresource ?? "") === "",
  );
  return entries?.map(({ fieldsV1 }) => fieldsV1);
}

function appliedKey({ apiVersion, plural }: ResourceKind, { metadata }: DesiredKubeObject): string {
  return `${apiVersion} ${plural} ${keyText({ namespace: metadata?.namespace ?? "", name: metadata?.name ?? "" })}`;
}

function digest(text: string): string {
  return hash("sha256", text, "base64");
}

/** Serializes a value as JSON with the keys of every object sorted. */
function stableStringify(value: unknown): string {
  return (
    JSON.stringify(value, (_name, part: unknown) =>
      typeof part === "object" && part !== null && !Array.isArray(part)
        ? Object.fromEntries(Object.entries(part).toSorted(([left], [right]) => (left < right ? -1 : 1)))
        : part,
    ) ?? ""
  );
}
