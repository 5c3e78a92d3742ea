import type { KubeObject } from "../kube/kube-object.ts";
import { FIELD_MANAGER, LABELS } from "../types/names.ts";

/** A Kvorum resource that owns other objects. */
export interface Owner {
  readonly kind: string;
  readonly metadata: { readonly name: string; readonly uid: string };
}

/**
 * Returns the object if it belongs to the given owner, and otherwise undefined. Owners are compared by UID, because an
 * object of an earlier owner with the same name is about to be garbage-collected.
 */
export function ownObject<T extends KubeObject>({ metadata: { uid } }: Owner, object: T | undefined): T | undefined {
  return object?.metadata.ownerReferences?.some((owner) => owner.uid === uid) ? object : undefined;
}

/** Returns the object if it belongs to the owner, or if it is an ownerless one of the cluster with this name. */
export function ownOrOwnerless<T extends KubeObject>(
  owner: Owner,
  clusterName: string,
  object: T | undefined,
): T | undefined {
  return ownObject(owner, object) ?? (object && isOwnerless(clusterName, object) ? object : undefined);
}

/**
 * Checks whether the operator created the object for a cluster with this name, and the object has no controlling owner.
 * That is the case after a deletion with `--cascade=orphan`, and for the Secrets that only the retained claims own.
 */
export function isOwnerless(clusterName: string, { metadata }: KubeObject): boolean {
  const { labels, ownerReferences = [] } = metadata;
  const isManaged = labels?.[LABELS.managedBy] === FIELD_MANAGER && labels[LABELS.cluster] === clusterName;
  return isManaged && !ownerReferences.some(({ controller }) => controller === true);
}
