import { hash } from "node:crypto";
import { FIELD_MANAGER } from "../types/names.ts";
import { SHORT_CALL_LIMITS } from "./api-call.ts";
import type { KubeClient } from "./kube-client.ts";
import type { KubeObject, DesiredKubeObject } from "./kube-object.ts";
import { keyText } from "./object-key.ts";
import type { ResourceKind } from "./resource-kind.ts";

/** Objects whose last application is remembered; beyond it the oldest is forgotten and applied once more. */
const MAX_TRACKED_OBJECTS = 20_000;

/** Where an answer of the API server is put: the informer of that kind. */
export interface WriteThroughCache<T extends KubeObject> {
  remember(object: T): void;
}

/** How much must be as it was seen. */
export type ApplyGuard = "none" | "unchanged";

/** Digests of what we asked for, and of which fields were ours right afterwards. */
interface AppliedDigests {
  /** With all fields in the order that they had. Nearly every look finds them so, and sorting them costs many times as much. */
  readonly unsorted: string;
  readonly sorted: string;
}

/**
 * Server-side apply that writes only when it has to. It remembers what it asked for and which fields were its own
 * afterwards: as long as both are the same, nothing is sent. The API server takes a field away from us as soon as
 * somebody else changes or removes it, so drift is seen there, while defaults and what admission adds are not mistaken
 * for it. After a restart each object is applied once; where nothing differs that changes nothing on the server.
 */
export class Applier {
  readonly #client: KubeClient;
  readonly #applied = new Map<string, AppliedDigests>();

  constructor(client: KubeClient) {
    this.#client = client;
  }

  /** Whether the object is what was last applied, so that `apply` would send nothing. */
  isApplied(kind: ResourceKind, desired: DesiredKubeObject, live: KubeObject): boolean {
    return isApplied(this.#applied.get(appliedKey(kind, desired)), live, desired);
  }

  /**
   * Makes the object be as wanted. `live` is the object as last seen, undefined if there is none; the answer is put into
   * `memory` and returned, or `live` itself if there was nothing to do. With the guard `unchanged` it is written only over
   * what was seen, else it fails with `Conflict`: for what was decided upon it, such as a number of pods.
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
    // What is made at the very moment by somebody else is not taken from him.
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

  #record(key: string, applied: AppliedDigests): void {
    this.#applied.delete(key);
    this.#applied.set(key, applied);
    if (this.#applied.size <= MAX_TRACKED_OBJECTS) return;
    const [oldest] = this.#applied.keys();
    if (oldest !== undefined) this.#applied.delete(oldest);
  }
}

/** The API server refuses it if the object has another version by now. */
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

/** The fields that the API server counts as applied by us. */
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

/** JSON with the fields of every object in one order. */
function stableStringify(value: unknown): string {
  return (
    JSON.stringify(value, (_name, part: unknown) =>
      typeof part === "object" && part !== null && !Array.isArray(part)
        ? Object.fromEntries(Object.entries(part).toSorted(([left], [right]) => (left < right ? -1 : 1)))
        : part,
    ) ?? ""
  );
}
