import type { KubeObject } from "../kube/kube-object.ts";
import { FIELD_MANAGER, LABELS } from "../types/names.ts";

/** An object of ours that owns others. */
export interface Owner {
  readonly kind: string;
  readonly metadata: { readonly name: string; readonly uid: string };
}

/** The object, if it belongs to this very owner: one of an earlier owner of that name is about to be collected. */
export function ownObject<T extends KubeObject>({ metadata: { uid } }: Owner, object: T | undefined): T | undefined {
  return object?.metadata.ownerReferences?.some((owner) => owner.uid === uid) ? object : undefined;
}

/** Whether the operator made the object for a cluster of that name, and nothing owns it, as after `--cascade=orphan`. */
export function isOwnerless(clusterName: string, { metadata }: KubeObject): boolean {
  const { labels, ownerReferences = [] } = metadata;
  const isManaged = labels?.[LABELS.managedBy] === FIELD_MANAGER && labels[LABELS.cluster] === clusterName;
  return isManaged && !ownerReferences.some(({ controller }) => controller === true);
}
