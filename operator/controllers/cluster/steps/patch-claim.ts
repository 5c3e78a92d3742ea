import { claimKind } from "../../../kube/kinds.ts";
import type { StoredClaim } from "../cluster-objects.ts";
import type { ControllerWorld } from "../../controller-world.ts";
import type { Observed } from "../observe/observe-cluster.ts";

/**
 * Patches the labels or annotations of an observed claim, with its resourceVersion as a precondition. Returns false if
 * no observed claim has this UID.
 */
export async function patchClaim(
  { client, informers }: ControllerWorld,
  { objects }: Observed,
  uid: string,
  metadata: Pick<StoredClaim["metadata"], "labels" | "annotations">,
): Promise<boolean> {
  const claim = objects.claims.find((each) => each.claim.metadata.uid === uid)?.claim;
  if (!claim) return false;
  const { name, namespace = "", resourceVersion } = claim.metadata;
  const patch = { metadata: { resourceVersion, ...metadata } };
  informers.claims.remember(await client.mergePatch(claimKind, { namespace, name }, patch));
  return true;
}
