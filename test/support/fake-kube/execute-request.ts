import { evict } from "./eviction.ts";
import { isEqual, type JsonObject, type StoredObject } from "./json-object.ts";
import type { Writer } from "./managed-fields.ts";
import { StatusError, type ObjectStore, type Target } from "./object-store.ts";
import { matchesLabelSelector } from "./request-target.ts";

/** The finalizer that stands for a kubelet that never confirms the end of its pod. */
export const DEAD_KUBELET = "dead-kubelet";

/** The verb of an API request. */
export type FakeVerb = "get" | "list" | "watch" | "create" | "update" | "patch" | "apply" | "delete";

/** A request to the API server, over HTTP or from the same process. */
export interface FakeRequest extends Target {
  readonly verb: FakeVerb;
  readonly query: URLSearchParams;
  readonly body: JsonObject;
  /** The field manager of a write. */
  readonly manager: string;
}

export interface FakeResponse {
  readonly code: number;
  readonly body: JsonObject;
}

/** Executes any request but a watch. Throws a `StatusError` if the API server would reject it. */
export function executeRequest(store: ObjectStore, request: FakeRequest): FakeResponse {
  const { body } = request;
  const writer: Writer = { manager: request.manager, isStatus: request.subresource === "status", isClient: true };
  switch (request.verb) {
    case "get":
      return { code: 200, body: store.get(request) };
    case "list":
      return { code: 200, body: listPage(store, request) };
    case "create":
      if (request.subresource === "eviction") return { code: 201, body: evict(store, request, body) };
      if (request.query.has("dryRun")) return { code: 201, body: store.newObject(request, body) };
      return { code: 201, body: store.create(request, body, writer) };
    case "update":
      return { code: 200, body: store.update(request, body, writer) };
    case "patch":
      return { code: 200, body: store.mergePatch(request, body, writer) };
    case "apply": {
      rejectClaimTemplateChange(store.find(request), body);
      const { object, isNew } = store.apply(request, body, writer);
      return { code: isNew ? 201 : 200, body: object };
    }
    case "delete":
      return { code: 200, body: deleteObject(store, request) };
    case "watch":
      throw new Error("a watch has no immediate response");
  }
}

/** Checks whether an object matches the label selector of a list or a watch. */
export function isSelected({ metadata }: StoredObject, { query }: FakeRequest): boolean {
  return matchesLabelSelector(metadata.labels ?? {}, query.get("labelSelector"));
}

function listPage(store: ObjectStore, request: FakeRequest): JsonObject {
  const { query, apiVersion } = request;
  const [version, startText] = (query.get("continue") ?? `${String(store.version)}:0`).split(":");
  if (Number(version) < store.compacted)
    throw new StatusError(410, "Expired", "The provided continue parameter is too old");
  const matching = store.list(request).filter((object) => isSelected(object, request));
  const start = Number(startText);
  const limit = Number(query.get("limit") ?? "0") || matching.length;
  const items = matching.slice(start, start + limit).map(({ apiVersion: _version, kind: _kind, ...item }) => item);
  const next = start + limit < matching.length ? { continue: `${String(version)}:${String(start + limit)}` } : {};
  return { apiVersion, kind: "List", metadata: { resourceVersion: version, ...next }, items };
}

function rejectClaimTemplateChange(live: JsonObject | undefined, applied: JsonObject): void {
  const [before, after] = [live, applied].map(
    (object) => (object?.["spec"] as JsonObject | undefined)?.["volumeClaimTemplates"],
  );
  if (before !== undefined && !isEqual(before, after))
    throw new StatusError(422, "Invalid", "volumeClaimTemplates is immutable");
}

/** A finalizer stands for each wait of a deletion: for the garbage collector, or for a pod's kubelet. */
function deleteObject(store: ObjectStore, request: FakeRequest): StoredObject {
  const { propagationPolicy, gracePeriodSeconds } = request.body;
  const preconditions = (request.body["preconditions"] ?? {}) as JsonObject;
  const deleteWith = (finalizers: readonly string[]): StoredObject => {
    const patch = { metadata: { ...preconditions, finalizers } };
    const patched = store.mergePatch(request, patch, { manager: "kubernetes", isStatus: false });
    return store.find(request) ? store.delete(request, {}) : patched;
  };
  if (gracePeriodSeconds === 0) return deleteWith([]);
  if (propagationPolicy === "Orphan") return deleteWith(["orphan"]);
  if (propagationPolicy === "Foreground" && ownsStrandedPod(store, request)) return deleteWith(["foregroundDeletion"]);
  return store.delete(request, preconditions);
}

/** Checks whether a foreground deletion of the Job would wait for a pod on a dead node. */
function ownsStrandedPod(store: ObjectStore, { namespace, name }: Target): boolean {
  return store
    .list({ resource: "v1/pods", namespace })
    .some(
      ({ metadata }) => metadata.ownerReferences?.[0]?.name === name && metadata.finalizers?.includes(DEAD_KUBELET),
    );
}
