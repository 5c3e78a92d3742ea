import type { DeleteOptions, KubeClient } from "./kube-client.ts";
import { isFault } from "./kube-error.ts";
import type { KubeObject } from "./kube-object.ts";
import type { ResourceKind } from "./resource-kind.ts";

/**
 * The precondition of a deletion. `same-object` requires the observed UID. `unchanged` also requires the observed
 * resource version.
 */
export type DeleteGuard = "same-object" | "unchanged";

/**
 * Deletes the observed object, but never another one with the same name. With the guard `unchanged`, it fails with
 * `Conflict` if the object has changed since. An object that is already gone counts as deleted.
 */
export async function deleteObject(
  client: KubeClient,
  kind: ResourceKind,
  { metadata }: KubeObject,
  guard: DeleteGuard,
  options: Pick<DeleteOptions, "propagation" | "gracePeriodSeconds"> = {},
): Promise<void> {
  const { namespace = "", name, uid, resourceVersion } = metadata;
  if (uid === undefined) throw new Error(`cannot delete ${kind.kind} ${name}: its UID is unknown`);
  const requiresUnchanged = guard === "unchanged" && resourceVersion !== undefined;
  const preconditions = { uid, ...(requiresUnchanged && { resourceVersion }) };
  try {
    await client.delete(kind, { namespace, name }, { ...options, preconditions });
  } catch (error) {
    if (!isFault(error, "NotFound")) throw error;
  }
}
