import { claimKind } from "../../../kube/kinds.ts";
import type { MarkClaim } from "../../../plan/cluster/step.ts";
import { inheritedFrom, withInheritedPatch, type Entries } from "../../../resources/inherited-metadata.ts";
import { ANNOTATIONS } from "../../../types/names.ts";
import type { StoredClaim } from "../cluster-objects.ts";
import type { StepContext } from "./step-executor.ts";

/**
 * Patches the labels or annotations of an observed claim, with its resourceVersion as a precondition. Returns false if
 * no observed claim has this UID.
 */
export function patchClaim(context: StepContext, uid: string, changes: Entries): Promise<boolean> {
  const inherited = inheritedFrom(context.cluster.spec);
  return patchMetadata(context, uid, ({ metadata }) => withInheritedPatch(changes, metadata, inherited));
}

/** Sets or removes the step's annotations, and changes nothing else, because the claim may be another EtcdCluster's. */
export async function markClaim({ uid, marks }: MarkClaim, context: StepContext): Promise<void> {
  const names = Object.keys(marks) as readonly (keyof typeof marks)[];
  const annotations = Object.fromEntries(names.map((mark) => [ANNOTATIONS[mark], marks[mark]]));
  await patchMetadata(context, uid, () => ({ annotations }));
}

async function patchMetadata(
  { dependencies: { client, informers }, objects }: StepContext,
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
