import type { StoredObject } from "#/test/support/fake-kube/json-object.ts";
import type { Simulation } from "./simulation.ts";
import { RESOURCES, type Resource } from "./stored-objects.ts";

/** A mode of `kubectl delete --cascade`. */
export type Cascade = "background" | "foreground" | "orphan";

const KINDS = Object.keys(RESOURCES) as Resource[];

/** Deletes an object as kubectl and the garbage collector do. The collector finishes before the next reconcile. */
export function deleteWithCascade({ objects, kube }: Simulation, kind: Resource, name: string, cascade: Cascade): void {
  const { uid } = objects.get(kind, name).metadata;
  objects.delete(kind, name);
  if (cascade === "background") return;
  if (cascade === "foreground") return kube.store.collectGarbage(uid);
  for (const dependentKind of KINDS) {
    for (const { metadata } of objects.list(dependentKind)) {
      if (metadata.ownerReferences?.some((owner) => owner.uid === uid) !== true) continue;
      const others = metadata.ownerReferences.filter((owner) => owner.uid !== uid);
      objects.patch(dependentKind, metadata.name, { metadata: { ownerReferences: others.length > 0 ? others : null } });
    }
  }
}

/** Returns a copy of an object as Velero restores it: without UID, owners and status. */
export function restoredCopy({ metadata, status: _status, ...content }: StoredObject): object {
  const { name, namespace, labels, annotations } = metadata as StoredObject["metadata"] & { annotations?: object };
  return { ...content, metadata: { name, namespace, ...(labels && { labels }), ...(annotations && { annotations }) } };
}

/**
 * Replaces every object except the claims with a copy. No finalizer runs, as when a whole Kubernetes cluster is lost.
 */
export async function recreateAll(simulation: Simulation): Promise<void> {
  const { objects } = simulation;
  // Velero skips finished Jobs, and the StatefulSet creates the pods.
  const kinds = KINDS.filter((kind) => !["claims", "pods", "jobs"].includes(kind));
  const copies = kinds.flatMap((kind) => objects.list(kind).map((object) => [kind, restoredCopy(object)] as const));
  for (const kind of kinds) {
    for (const { metadata } of objects.list(kind)) {
      objects.patch(kind, metadata.name, { metadata: { finalizers: [] } });
      objects.delete(kind, metadata.name);
    }
  }
  await simulation.runUntil("the pods are gone", () => objects.list("pods").length === 0);
  for (const [kind, copy] of copies) objects.create(kind, copy);
}

/** Returns a live list that collects each future event as `Reason: note`. */
export function collectEvents({ kube }: Simulation): readonly string[] {
  const notes: string[] = [];
  kube.store.onChange(({ resource, type, object }) => {
    if (resource === "events.k8s.io/v1/events" && type === "ADDED")
      notes.push(`${String(object["reason"])}: ${String(object["note"])}`);
  });
  return notes;
}
