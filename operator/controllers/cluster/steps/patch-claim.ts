import { claimKind } from "../../../kube/kinds.ts";
import type { StoredClaim } from "../cluster-objects.ts";
import type { ControllerDependencies } from "../../controller-dependencies.ts";
import type { Observed } from "../observe/observe-cluster.ts";

/**
 * Patches the labels or annotations of an observed claim, with its resourceVersion as a precondition. Returns false if
 * no observed claim has this UID.
 */
export async function patchClaim(
  { client, informers }: ControllerDependencies,
  { objects }: Observed,
  uid: string,
  metadata: Pick<StoredClaim["metadata"], "labels" | "annotations">,
): Promise<boolean> {
  const claim = objects.claims.find((entry) => entry.claim.metadata.uid === uid)?.claim;
  if (!claim) return false;
  const { name, namespace = "", resourceVersion } = claim.metadata;
  const patch = { metadata: { resourceVersion, ...metadata } };
  informers.claims.remember(await client.mergePatch(claimKind, { namespace, name }, patch));
  return true;
}
