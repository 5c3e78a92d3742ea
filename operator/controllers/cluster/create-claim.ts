import { claimKind } from "../../kube/kinds.ts";
import { isFault } from "../../kube/kube-error.ts";
import { inheritedFrom } from "../../resources/inherited-metadata.ts";
import type { Claim } from "../../resources/kubernetes-objects.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import { FIELD_MANAGER, LABELS } from "../../types/names.ts";
import type { ControllerDependencies } from "../controller-dependencies.ts";
import { ForeignObjectError } from "../foreign-object-error.ts";
import { createObject } from "../write-object.ts";

/** Creates a member's claim before the StatefulSet does. The call is safe to repeat. */
export async function createClaim(
  dependencies: ControllerDependencies,
  cluster: EtcdCluster,
  desired: Claim,
): Promise<void> {
  const { client, informers } = dependencies;
  try {
    informers.claims.remember(await createObject(dependencies, claimKind, desired, inheritedFrom(cluster.spec)));
  } catch (error) {
    // Either the operator or the StatefulSet created the claim, or the claim belongs to something else. The next
    // reconcile determines which.
    if (!isFault(error, "AlreadyExists")) throw error;
    const existing = await client.find(claimKind, desired.metadata);
    if (existing?.metadata.labels?.[LABELS.managedBy] === FIELD_MANAGER) informers.claims.remember(existing);
    else throw new ForeignObjectError(claimKind.kind, desired.metadata.name);
  }
}
