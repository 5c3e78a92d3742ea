import { randomUUID } from "node:crypto";
import { isEqual, isObject, type JsonObject, type StoredObject } from "./json-object.ts";
import { applyFields, takeOwnershipOfChanges, type Writer } from "./managed-fields.ts";
import { schemaViolations } from "./schema-violations.ts";

/** The objects that a request addresses. */
export interface Target {
  /** The group, version and plural, such as `apps/v1/statefulsets`. */
  readonly resource: string;
  readonly apiVersion: string;
  readonly namespace: string | undefined;
  readonly name: string | undefined;
  readonly subresource: string | undefined;
}

/** A change to one object. */
export interface Change {
  readonly resource: string;
  readonly type: "ADDED" | "MODIFIED" | "DELETED";
  readonly version: number;
  readonly object: StoredObject;
}

/** An error with which the API server rejects a request. */
export class StatusError extends Error {
  readonly code: number;
  readonly reason: string;
  readonly details: JsonObject;

  constructor(code: number, reason: string, message: string, details: JsonObject = {}) {
    super(message);
    this.code = code;
    this.reason = reason;
    this.details = details;
  }
}

/** Stores objects and their change history. It implements the API server's rules that affect the operator. */
export class ObjectStore {
  /** Why writes were rejected for breaking a CRD's schema. The operator would only retry them, so tests look here. */
  readonly invalidWrites: string[] = [];
  readonly #objects = new Map<string, StoredObject>();
  readonly #listeners = new Set<(change: Change) => void>();
  #history: Change[] = [];
  #version = 100;
  #compacted = 0;

  get version(): number {
    return this.#version;
  }

  /**
   * The version up to which the history is compacted. Watches and paginated lists cannot resume from an older version.
   */
  get compacted(): number {
    return this.#compacted;
  }

  /** Discards the change history. */
  compact(): void {
    this.#compacted = this.#version;
    this.#history = [];
  }

  /** Advances the resource version, as changes to unrelated objects would. */
  advanceVersion(count: number): void {
    this.#version += count;
  }

  /** Resets the resource version, as a restore from an old backup would. */
  setVersionBack(version: number): void {
    this.#version = version;
    this.#compacted = 0;
    this.#history = [];
  }

  onChange(listener: (change: Change) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** Returns the changes after the given version. */
  since(version: number): readonly Change[] {
    return this.#history.filter((change) => change.version > version);
  }

  find({ resource, namespace = "", name = "" }: Target): StoredObject | undefined {
    return this.#objects.get(keyOf(resource, namespace, name));
  }

  get(target: Target): StoredObject {
    const found = this.find(target);
    if (!found) throw new StatusError(404, "NotFound", `${target.resource} "${target.name ?? ""}" not found`);
    return found;
  }

  list({ resource, namespace }: Pick<Target, "resource" | "namespace">): readonly StoredObject[] {
    return [...this.#objects]
      .filter(([key]) => key.startsWith(`${resource}|${namespace === undefined ? "" : `${namespace}|`}`))
      .toSorted(([left], [right]) => (left < right ? -1 : 1))
      .map(([, object]) => object);
  }

  create(target: Target, body: JsonObject, writer: Writer): StoredObject {
    const object = this.newObject(target, body);
    takeOwnershipOfChanges(undefined, object, writer);
    this.#validate(target.resource, undefined, object, writer);
    return this.#save(target.resource, "ADDED", object);
  }

  update(target: Target, body: JsonObject, writer: Writer): StoredObject {
    const before = this.get(target);
    this.#checkPreconditions(before, (body["metadata"] ?? {}) as JsonObject);
    const after = mergeWrite(before, structuredClone(body), writer.isStatus);
    takeOwnershipOfChanges(before, after, writer);
    return this.#replace(target.resource, before, after, writer);
  }

  mergePatch(target: Target, patch: JsonObject, writer: Writer): StoredObject {
    const before = this.get(target);
    this.#checkPreconditions(before, (patch["metadata"] ?? {}) as JsonObject);
    const patched = patchValue(before, patch) as JsonObject;
    const after = mergeWrite(before, patched, writer.isStatus);
    takeOwnershipOfChanges(before, after, writer);
    return this.#replace(target.resource, before, after, writer);
  }

  apply(
    target: Target,
    applied: JsonObject,
    writer: Writer,
  ): { readonly object: StoredObject; readonly isNew: boolean } {
    const before = this.find(target);
    if (!before) {
      const { apiVersion, kind, metadata } = applied;
      const bare = this.newObject(target, { apiVersion, kind, metadata: { name: (metadata as JsonObject)["name"] } });
      const object = applyFields(bare, applied, writer);
      this.#validate(target.resource, undefined, object, writer);
      return { object: this.#save(target.resource, "ADDED", object), isNew: true };
    }
    this.#checkPreconditions(before, (applied["metadata"] ?? {}) as JsonObject);
    const after = applyFields(before, applied, writer);
    return { object: this.#replace(target.resource, before, after, writer), isNew: false };
  }

  delete(target: Target, preconditions: JsonObject): StoredObject {
    const before = this.get(target);
    this.#checkPreconditions(before, preconditions);
    if ((before.metadata.finalizers ?? []).length === 0) return this.#remove(target.resource, before);
    if (before.metadata.deletionTimestamp !== undefined) return before;
    const after = structuredClone(before);
    after.metadata.deletionTimestamp = new Date().toISOString();
    after.metadata.generation++;
    return this.#save(target.resource, "MODIFIED", after);
  }

  /** Returns the object that a create would store, and stores nothing. */
  newObject(target: Target, { status: _status, metadata, ...content }: JsonObject): StoredObject {
    const meta = (metadata ?? {}) as JsonObject;
    const name = (meta["name"] as string | undefined) ?? target.name ?? "";
    if (name === "") throw new StatusError(422, "Invalid", "metadata.name: Required value");
    if (this.find({ ...target, name })) {
      throw new StatusError(409, "AlreadyExists", `${target.resource} "${name}" already exists`);
    }
    return {
      ...structuredClone(content),
      metadata: {
        ...structuredClone(meta),
        name,
        ...(target.namespace !== undefined && { namespace: target.namespace }),
        uid: randomUUID(),
        resourceVersion: "",
        generation: 1,
        creationTimestamp: new Date().toISOString(),
      },
    } as unknown as StoredObject;
  }

  #checkPreconditions({ metadata }: StoredObject, { uid, resourceVersion }: JsonObject): void {
    const isUidMismatch = uid !== undefined && uid !== metadata.uid;
    const isStale = resourceVersion !== undefined && resourceVersion !== metadata.resourceVersion;
    if (!isUidMismatch && !isStale) return;
    throw new StatusError(
      409,
      "Conflict",
      `"${metadata.name}": the object has been modified; please apply your changes again`,
    );
  }

  #replace(resource: string, before: StoredObject, after: StoredObject, writer: Writer): StoredObject {
    if (isEqual(before, after)) return before;
    this.#validate(resource, before, after, writer);
    if (!isEqual(contentOf(before), contentOf(after))) after.metadata.generation = before.metadata.generation + 1;
    const isFinalized =
      after.metadata.deletionTimestamp !== undefined && (after.metadata.finalizers ?? []).length === 0;
    return isFinalized ? this.#remove(resource, after) : this.#save(resource, "MODIFIED", after);
  }

  #save(resource: string, type: "ADDED" | "MODIFIED", object: StoredObject): StoredObject {
    const { namespace = "", name } = object.metadata;
    const saved = this.#recordChange(resource, type, object);
    this.#objects.set(keyOf(resource, namespace, name), saved);
    return saved;
  }

  /** As in Kubernetes, a violation that the stored object already has does not block a write. */
  #validate(resource: string, before: StoredObject | undefined, after: StoredObject, writer: Writer): void {
    const violations = writer.isClient ? schemaViolations(resource, after) : [];
    const existing = before && violations.length > 0 ? schemaViolations(resource, before) : [];
    const added = violations.filter((violation) => !existing.includes(violation));
    if (added.length === 0) return;
    const message = `${resource} "${after.metadata.name}" is invalid: ${added.join("; ")}`;
    this.invalidWrites.push(message);
    throw new StatusError(422, "Invalid", message);
  }

  #remove(resource: string, object: StoredObject): StoredObject {
    const { namespace = "", name, uid } = object.metadata;
    this.#objects.delete(keyOf(resource, namespace, name));
    const removed = this.#recordChange(resource, "DELETED", object);
    this.collectGarbage(uid);
    return removed;
  }

  #recordChange(resource: string, type: Change["type"], object: StoredObject): StoredObject {
    const version = ++this.#version;
    const copy = structuredClone(object);
    copy.metadata.resourceVersion = String(version);
    const change: Change = { resource, type, version, object: copy };
    this.#history.push(change);
    for (const listener of this.#listeners) listener(change);
    return copy;
  }

  /** Deletes the objects whose only owner is gone, and takes that owner from the others, as the garbage collector does. */
  collectGarbage(uid: string): void {
    for (const [key, object] of this.#objects) {
      const owners = object.metadata.ownerReferences ?? [];
      const ownerReferences = owners.filter((owner) => owner.uid !== uid);
      if (ownerReferences.length === owners.length) continue;
      const [resource = ""] = key.split("|");
      const { namespace, name } = object.metadata;
      if (ownerReferences.length === 0)
        this.delete({ resource, apiVersion: "", namespace, name, subresource: undefined }, {});
      else this.#save(resource, "MODIFIED", { ...object, metadata: { ...object.metadata, ownerReferences } });
    }
  }
}

function keyOf(resource: string, namespace: string, name: string): string {
  return `${resource}|${namespace}|${name}`;
}

function contentOf({ metadata: _metadata, status: _status, ...content }: StoredObject): JsonObject {
  return content;
}

/**
 * Merges a write into the stored object. A status write changes only the status, and any other write changes everything
 * except the status.
 */
function mergeWrite(before: StoredObject, incoming: JsonObject, isStatus: boolean): StoredObject {
  if (isStatus) return { ...structuredClone(before), status: incoming["status"] };
  const { status: _status, metadata, ...content } = incoming;
  const { uid, resourceVersion, generation, deletionTimestamp, creationTimestamp, managedFields } = before.metadata;
  const serverFields = { uid, resourceVersion, generation, creationTimestamp, managedFields };
  return {
    ...content,
    metadata: {
      ...(metadata as JsonObject),
      ...serverFields,
      ...(deletionTimestamp !== undefined && { deletionTimestamp }),
    },
    ...(before["status"] !== undefined && { status: before["status"] }),
  } as unknown as StoredObject;
}

function patchValue(before: unknown, patch: unknown): unknown {
  if (!isObject(patch)) return patch;
  const after: JsonObject = isObject(before) ? structuredClone(before) : {};
  for (const [name, value] of Object.entries(patch)) {
    if (value === null) delete after[name];
    else after[name] = patchValue(after[name], value);
  }
  return after;
}
