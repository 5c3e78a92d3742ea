import { leavesOf, removeLeaf, setLeaf, type FieldPath } from "./field-paths.ts";
import { isEqual, type JsonObject, type ManagedEntry, type StoredObject } from "./json-object.ts";

/** The field manager of a write, and whether the write targets the status subresource. */
export interface Writer {
  readonly manager: string;
  readonly isStatus: boolean;
  /** Whether the write comes through the API, which checks its schema. A fixture may store an incomplete object. */
  readonly isClient?: boolean;
}

/**
 * Approximates server-side apply with force. It removes a field that the manager has stopped applying, unless another
 * manager owns it. It sets the applied fields, and takes them over from any manager that had set a different value.
 */
export function applyFields(live: StoredObject, applied: JsonObject, { manager, isStatus }: Writer): StoredObject {
  const after = structuredClone(live);
  const appliedLeaves = leavesOf(applied, isStatus);
  const entries = after.metadata.managedFields ?? [];
  const others = entries.filter((entry) => !isEntry(entry, manager, "Apply", isStatus));
  const ownEntry = entries.find((entry) => isEntry(entry, manager, "Apply", isStatus));
  for (const path of Object.keys(ownEntry?.fieldsV1 ?? {})) {
    if (!appliedLeaves.has(path) && !others.some(({ fieldsV1 }) => path in fieldsV1)) removeLeaf(after, path);
  }
  const currentLeaves = leavesOf(after, isStatus);
  for (const [path, value] of appliedLeaves) {
    if (currentLeaves.has(path) && isEqual(currentLeaves.get(path), value)) continue;
    for (const { fieldsV1 } of others) delete fieldsV1[path];
    setLeaf(after, path, value);
  }
  setEntries(after, [...others, createEntry(manager, "Apply", isStatus, [...appliedLeaves.keys()])]);
  return after;
}

/**
 * Updates `managedFields` for a write other than an apply. The writer becomes the sole owner of the fields that it
 * changes.
 */
export function takeOwnershipOfChanges(
  before: StoredObject | undefined,
  after: StoredObject,
  { manager, isStatus }: Writer,
): void {
  const leavesBefore = before ? leavesOf(before, isStatus) : new Map<FieldPath, unknown>();
  const leavesAfter = leavesOf(after, isStatus);
  const changed = [...leavesAfter].filter(
    ([path, value]) => !leavesBefore.has(path) || !isEqual(leavesBefore.get(path), value),
  );
  const removed = [...leavesBefore.keys()].filter((path) => !leavesAfter.has(path));
  const entries = structuredClone(before?.metadata.managedFields ?? []);
  for (const { fieldsV1 } of entries) {
    for (const path of [...changed.map(([changedPath]) => changedPath), ...removed]) delete fieldsV1[path];
  }
  const ownEntry = entries.find((entry) => isEntry(entry, manager, "Update", isStatus));
  const paths = [...Object.keys(ownEntry?.fieldsV1 ?? {}), ...changed.map(([path]) => path)];
  setEntries(after, [
    ...entries.filter((entry) => entry !== ownEntry),
    createEntry(manager, "Update", isStatus, paths),
  ]);
}

function setEntries(object: StoredObject, entries: readonly ManagedEntry[]): void {
  object.metadata.managedFields = entries.filter(({ fieldsV1 }) => Object.keys(fieldsV1).length > 0);
}

function createEntry(
  manager: string,
  operation: ManagedEntry["operation"],
  isStatus: boolean,
  paths: readonly FieldPath[],
): ManagedEntry {
  const fieldsV1 = Object.fromEntries(paths.toSorted().map((path) => [path, {}]));
  return { manager, operation, ...(isStatus && { subresource: "status" }), fieldsV1 };
}

function isEntry(entry: ManagedEntry, manager: string, operation: string, isStatus: boolean): boolean {
  return entry.manager === manager && entry.operation === operation && (entry.subresource === "status") === isStatus;
}
