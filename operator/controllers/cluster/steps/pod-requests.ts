import { requestPromotion, requestVerification } from "../../../etcd/identity.ts";
import { seenRevision } from "../../../plan/cluster/partner/successor.ts";
import type { PromoteVolume, VerifyData } from "../../../plan/cluster/step.ts";
import { REVISION_BUMP } from "../../../types/restore/restored-marker.ts";
import { clusterPeers } from "../cluster-clients.ts";
import type { StoredPod } from "../cluster-objects.ts";
import { clientEndpoint, peerEndpoint } from "../observe/probe-members.ts";
import { recordSeeding } from "./record-status.ts";
import { StepError } from "./step-error.ts";
import type { StepContext } from "./step-executor.ts";

/** Asks a member to verify all its data. It returns once the pass has begun. */
export async function verifyData(step: VerifyData, context: StepContext): Promise<void> {
  const peers = clusterPeers(context.dependencies, context.cluster);
  const result = await requestVerification(addressOf(step, context).peer, step.request, peers);
  if (result.kind !== "Accepted")
    throw new StepError(`${step.pod} did not begin to verify its data: ${result.message}`);
}

/** Asks a waiting pod to build a new cluster beside its member's data. It returns once that work has begun. */
export async function promoteVolume(step: PromoteVolume, context: StepContext): Promise<void> {
  const { dependencies, cluster } = context;
  // Only the old data says which cluster a promoted copy belongs to, and the pod stops reporting that once it is prepared.
  const parent = { clusterID: step.clusterId, member: step.pod };
  await recordSeeding(context, (seeding) => ({ ...seeding, parent }));
  const request = {
    memberId: step.memberId,
    etcdClusterId: step.clusterId,
    bumpRevision: REVISION_BUMP,
    seenRevision: seenRevision(context.observation),
  };
  const result = await requestPromotion(addressOf(step, context).peer, request, clusterPeers(dependencies, cluster));
  if (result.kind !== "Accepted") throw new StepError(`${step.pod} did not begin its promotion: ${result.message}`);
}

/** Finds the pod that a step names, with its client and peer endpoints. */
export function addressOf(
  step: { readonly pod: string; readonly podUid: string },
  { objects }: StepContext,
): { readonly pod: StoredPod; readonly client: string; readonly peer: string } {
  const pod = objects.pods.find(({ pod: { metadata } }) => metadata.uid === step.podUid)?.pod;
  const [client, peer] = pod ? [clientEndpoint(pod), peerEndpoint(pod)] : [];
  if (!pod || client === undefined || peer === undefined) throw new StepError(`${step.pod} has no IP address`);
  return { pod, client, peer };
}
