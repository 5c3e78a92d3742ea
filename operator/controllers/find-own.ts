import type { KubeObject } from "../kube/kube-object.ts";
import type { ObjectKey } from "../kube/object-key.ts";
import type { ResourceKind } from "../kube/resource-kind.ts";
import type { ControllerWorld } from "./controller-world.ts";
import { ForeignObjectError, FormerObjectError } from "./foreign-object-error.ts";
import { ownObject, type Owner, isOwnerless } from "./own-object.ts";

/**
 * Asks the API server for an object that the caches do not have: they know only what has the operator's label. Throws if it is
 * not the owner's. One without an owner is accepted if the operator made it for the cluster named `leftByCluster`.
 */
export async function findOwn<T extends KubeObject>(
  { client }: ControllerWorld,
  owner: Owner,
  kind: ResourceKind<T>,
  place: ObjectKey,
  leftByCluster?: string,
): Promise<T | undefined> {
  const found = await client.find(kind, place);
  if (!found || ownObject(owner, found)) return found;
  if (leftByCluster !== undefined && isOwnerless(leftByCluster, found)) return found;
  const isFormer = found.metadata.ownerReferences?.some(({ kind: ownerKind, name }) => {
    return ownerKind === owner.kind && name === owner.metadata.name;
  });
  if (isFormer)
    throw new FormerObjectError(`waiting for ${kind.kind} ${place.name} of the previous ${owner.kind} to be deleted`);
  throw new ForeignObjectError(kind.kind, place.name, owner.kind);
}
