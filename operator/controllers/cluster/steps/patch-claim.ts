import { claimKind } from "../../../kube/kinds.ts";
import { inheritedFrom, withInheritedPatch, type Entries } from "../../../resources/inherited-metadata.ts";
import type { EtcdCluster } from "../../../types/cluster/etcd-cluster.ts";
import type { ControllerDependencies } from "../../controller-dependencies.ts";
import type { Observed } from "../observe/observe-cluster.ts";
import type { MarkClaim } from "../../../plan/cluster/step.ts";
import { ANNOTATIONS } from "../../../types/names.ts";

/**
 * Patches the labels or annotations of an observed claim, with its resourceVersion as a precondition. Returns false if
 * no observed claim has this UID.
 */
export async function patchClaim(
  { client, informers }: ControllerDependencies,
  cluster: EtcdCluster,
  { objects }: Observed,
  uid: string,
  changes: Entries,
): Promise<boolean> {
  const claim = objects.claims.find((entry) => entry.claim.metadata.uid === uid)?.claim;
  if (!claim) return false;
  const { name, namespace = "", resourceVersion } = claim.metadata;
  const entries = withInheritedPatch(changes, claim.metadata, inheritedFrom(cluster.spec));
  const patch = { metadata: { resourceVersion, ...entries } };
  informers.claims.remember(await client.mergePatch(claimKind, { namespace, name }, patch));
  return true;
}

/** Sets or removes the step's annotations, and changes nothing else, because the claim may be another EtcdCluster's. */
export async function markClaim(
  { client, informers }: ControllerDependencies,
  { objects }: Observed,
  { uid, marks }: MarkClaim,
): Promise<void> {
  const claim = objects.claims.find((entry) => entry.claim.metadata.uid === uid)?.claim;
  if (!claim) return;
  const { name, namespace = "", resourceVersion } = claim.metadata;
  const names = Object.keys(marks) as readonly (keyof typeof marks)[];
  const annotations = Object.fromEntries(names.map((mark) => [ANNOTATIONS[mark], marks[mark]]));
  const patch = { metadata: { resourceVersion, annotations } };
  informers.claims.remember(await client.mergePatch(claimKind, { namespace, name }, patch));
}
