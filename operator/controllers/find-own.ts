import type { KubeObject } from "../kube/kube-object.ts";
import type { ObjectKey } from "../kube/object-key.ts";
import type { ResourceKind } from "../kube/resource-kind.ts";
import type { EtcdCluster } from "../types/etcd-cluster.ts";
import type { ControllerWorld } from "./controller-world.ts";
import { ForeignObjectError, FormerObjectError } from "./foreign-object-error.ts";
import { ownObject, type Owner, isOwnerless } from "./own-object.ts";

/**
 * Asks the API server for an object that the caches do not have: they know only what has the operator's label. Throws if it is
 * not the owner's. One without an owner is accepted if it was made for `adopter`, and that has `spec.bootstrap.adopt`.
 */
export async function findOwn<T extends KubeObject>(
  { client }: ControllerWorld,
  owner: Owner,
  kind: ResourceKind<T>,
  place: ObjectKey,
  adopter?: EtcdCluster,
): Promise<T | undefined> {
  const found = await client.find(kind, place);
  if (!found || ownObject(owner, found)) return found;
  if (adopter?.spec.bootstrap?.adopt !== undefined && isOwnerless(adopter.metadata.name, found)) return found;
  const isFormer = found.metadata.ownerReferences?.some(({ kind: ownerKind, name }) => {
    return ownerKind === owner.kind && name === owner.metadata.name;
  });
  if (isFormer) throw new FormerObjectError(`${kind.kind} ${place.name} of the former ${owner.kind} is still to go`);
  throw new ForeignObjectError(kind.kind, place.name, owner.kind);
}
