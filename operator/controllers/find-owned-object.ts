import { claimKind } from "../kube/kinds.ts";
import type { KubeObject } from "../kube/kube-object.ts";
import type { ObjectKey } from "../kube/object-key.ts";
import type { ResourceKind } from "../kube/resource-kind.ts";
import type { ControllerDependencies } from "./controller-dependencies.ts";
import { ForeignObjectError, FormerObjectError } from "./foreign-object-error.ts";
import { ownObject, type Owner, isOwnerless } from "./own-object.ts";

/**
 * Reads an object from the API server, because the caches hold only objects with the operator's label. Throws if the
 * object does not belong to `owner`. An object without an owner is accepted if the operator created it for the cluster
 * named `orphanedByCluster`.
 */
export async function findOwnedObject<T extends KubeObject>(
  { client }: ControllerDependencies,
  owner: Owner,
  kind: ResourceKind<T>,
  key: ObjectKey,
  orphanedByCluster?: string,
): Promise<T | undefined> {
  const found = await client.find(kind, key);
  if (!found || ownObject(owner, found)) return found;
  if (orphanedByCluster !== undefined && isOwnerless(orphanedByCluster, found)) return found;
  const isFormer = found.metadata.ownerReferences?.some(({ kind: ownerKind, name }) => {
    return ownerKind === owner.kind && name === owner.metadata.name;
  });
  if (isFormer)
    throw new FormerObjectError(`waiting for ${kind.kind} ${key.name} of the previous ${owner.kind} to be deleted`);
  const claims = found.metadata.ownerReferences?.filter((other) => other.kind === claimKind.kind) ?? [];
  if (claims.length > 0 && isOwnerless(owner.metadata.name, found)) {
    const names = claims.map(({ name }) => name).join(", ");
    throw new FormerObjectError(`waiting for ${kind.kind} ${key.name} to be deleted together with the PVCs ${names}`);
  }
  throw new ForeignObjectError(kind.kind, key.name, owner.kind);
}
