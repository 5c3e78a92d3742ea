import { isEqual, isObject, type JsonObject } from "./json-object.ts";

/** One segment of a path: a field name, or the key values that identify a list item. */
type Segment = string | { readonly [key: string]: unknown };

/**
 * The path to a leaf, which is a value whose ownership is tracked as a whole, such as a scalar or an atomic list. The
 * path is serialized as a string so that it can be stored in a set.
 */
export type FieldPath = string;

/** Metadata fields that the server sets or that identify the object. No manager owns them. */
const UNOWNED_METADATA_FIELDS = new Set([
  "name",
  "namespace",
  "uid",
  "resourceVersion",
  "generation",
  "creationTimestamp",
  "managedFields",
]);
/** The fields that can identify a list item, in order of preference. A real server gets the key from the schema. */
const LIST_KEYS = ["uid", "name", "containerPort", "port", "type", "ip"];

/**
 * Returns every leaf of an object that a field manager can own, with its value. With `isStatus`, it returns only the
 * leaves of the status, and otherwise only the other leaves.
 */
export function leavesOf(object: JsonObject, isStatus: boolean): Map<FieldPath, unknown> {
  const leaves = new Map<FieldPath, unknown>();
  for (const [name, value] of Object.entries(object)) {
    if (name === "apiVersion" || name === "kind" || (name === "status") !== isStatus) continue;
    if (name !== "metadata") collect(leaves, [name], value);
    else for (const [field, fieldValue] of Object.entries(value as JsonObject)) collectMeta(leaves, field, fieldValue);
  }
  return leaves;
}

/** Sets a leaf, and creates any missing parents. */
export function setLeaf(object: JsonObject, path: FieldPath, value: unknown): void {
  const { parent, last } = walk(object, path, true);
  if (!parent) return;
  if (Array.isArray(parent)) {
    if (!parent.some((item) => matches(item, last))) parent.push(structuredClone(value));
  } else {
    parent[last as string] = structuredClone(value);
  }
}

/** Removes a leaf, and any parents that become empty as a result. A top-level parent stays even if it is empty. */
export function removeLeaf(object: JsonObject, path: FieldPath): void {
  const { parent, last, parentPath } = walk(object, path, false);
  if (!parent) return;
  if (Array.isArray(parent)) {
    const index = parent.findIndex((item) => matches(item, last));
    if (index >= 0) parent.splice(index, 1);
  } else {
    delete parent[last as string];
  }
  const isEmpty = Array.isArray(parent) ? parent.length === 0 : isKeyOnly(parent, parentPath.at(-1));
  if (parentPath.length > 1 && isEmpty) removeLeaf(object, JSON.stringify(parentPath));
}

function collectMeta(leaves: Map<FieldPath, unknown>, field: string, value: unknown): void {
  if (!UNOWNED_METADATA_FIELDS.has(field)) collect(leaves, ["metadata", field], value);
}

function collect(leaves: Map<FieldPath, unknown>, segments: readonly Segment[], value: unknown): void {
  const key = Array.isArray(value) ? listKeyOf(value, segments.at(-1)) : undefined;
  if (isObject(value) && Object.keys(value).length > 0) {
    for (const [name, fieldValue] of Object.entries(value)) collect(leaves, [...segments, name], fieldValue);
  } else if (Array.isArray(value) && key === "") {
    for (const item of value) leaves.set(JSON.stringify([...segments, { "": item as unknown }]), item);
  } else if (Array.isArray(value) && key !== undefined) {
    for (const item of value as JsonObject[]) collect(leaves, [...segments, { [key]: item[key] }], item);
  } else {
    leaves.set(JSON.stringify(segments), value);
  }
}

/** Returns the field by which a list's items are merged. Returns "" for a set, and undefined for an atomic list. */
function listKeyOf(list: readonly unknown[], name: Segment | undefined): string | undefined {
  if (name === "finalizers") return "";
  if (list.length === 0 || !list.every(isObject)) return undefined;
  return LIST_KEYS.find((key) => list.every((item) => item[key] !== undefined));
}

function walk(
  object: JsonObject,
  path: FieldPath,
  shouldCreate: boolean,
): {
  readonly parent: JsonObject | unknown[] | undefined;
  readonly last: Segment;
  readonly parentPath: readonly Segment[];
} {
  const segments = JSON.parse(path) as Segment[];
  const parentPath = segments.slice(0, -1);
  const last = segments.at(-1)!;
  let current: unknown = object;
  for (const [index, segment] of parentPath.entries()) {
    current = descend(current, segment, shouldCreate ? emptyContainerFor(segments[index + 1]!) : undefined);
    if (current === undefined) return { parent: undefined, last, parentPath };
  }
  return { parent: current as JsonObject | unknown[], last, parentPath };
}

function descend(parent: unknown, segment: Segment, empty: unknown): unknown {
  if (Array.isArray(parent)) {
    const found: unknown = parent.find((item) => matches(item, segment));
    if (found !== undefined || empty === undefined) return found;
    const created = { ...(segment as JsonObject), ...(empty as JsonObject) };
    parent.push(created);
    return created;
  }
  const fields = parent as JsonObject;
  if (fields[segment as string] === undefined && empty !== undefined) fields[segment as string] = empty;
  return fields[segment as string];
}

function emptyContainerFor(next: Segment): unknown {
  return typeof next === "string" ? {} : [];
}

function matches(item: unknown, segment: Segment): boolean {
  if (typeof segment === "string") return false;
  const [[key, value] = ["", undefined]] = Object.entries(segment);
  return key === "" ? isEqual(item, value) : isObject(item) && isEqual(item[key], value);
}

/** Checks whether a list item has no fields left except its key. */
function isKeyOnly(item: JsonObject, segment: Segment | undefined): boolean {
  const keys = typeof segment === "object" ? Object.keys(segment) : [];
  return Object.keys(item).every((name) => keys.includes(name));
}
