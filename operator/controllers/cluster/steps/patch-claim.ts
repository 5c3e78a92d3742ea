import { claimKind } from "../../../kube/kinds.ts";
import { inheritedFrom, withInheritedPatch, type Entries } from "../../../resources/inherited-metadata.ts";
import type { EtcdCluster } from "../../../types/cluster/etcd-cluster.ts";
import type { ControllerDependencies } from "../../controller-dependencies.ts";
import type { StoredClaim } from "../cluster-objects.ts";
import type { Observed } from "../observe/observe-cluster.ts";
import type { MarkClaim } from "../../../plan/cluster/step.ts";
import { ANNOTATIONS } from "../../../types/names.ts";

/**
 * Patches the labels or annotations of an observed claim, with its resourceVersion as a precondition. Returns false if
 * no observed claim has this UID.
 */
export function patchClaim(
  dependencies: ControllerDependencies,
  cluster: EtcdCluster,
  observed: Observed,
  uid: string,
  changes: Entries,
): Promise<boolean> {
  const inherited = inheritedFrom(cluster.spec);
  return patchMetadata(dependencies, observed, uid, ({ metadata }) => withInheritedPatch(changes, metadata, inherited));
}

/** Sets or removes the step's annotations, and changes nothing else, because the claim may be another EtcdCluster's. */
export async function markClaim(
  dependencies: ControllerDependencies,
  observed: Observed,
  { uid, marks }: MarkClaim,
): Promise<void> {
  const names = Object.keys(marks) as readonly (keyof typeof marks)[];
  const annotations = Object.fromEntries(names.map((mark) => [ANNOTATIONS[mark], marks[mark]]));
  await patchMetadata(dependencies, observed, uid, () => ({ annotations }));
}

async function patchMetadata(
  { client, informers }: ControllerDependencies,
  { objects }: Observed,
  uid: string,
  entries: (claim: StoredClaim) => object,
): Promise<boolean> {
  const claim = objects.claims.find((entry) => entry.claim.metadata.uid === uid)?.claim;
  if (!claim) return false;
  const { name, namespace = "", resourceVersion } = claim.metadata;
  const patch = { metadata: { resourceVersion, ...entries(claim) } };
  informers.claims.remember(await client.mergePatch(claimKind, { namespace, name }, patch));
  return true;
}
