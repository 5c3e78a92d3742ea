import { requestPromotion, requestVerification } from "../../../etcd/identity.ts";
import type { PromoteVolume, VerifyData } from "../../../plan/cluster/step.ts";
import type { EtcdCluster } from "../../../types/cluster/etcd-cluster.ts";
import { REVISION_BUMP } from "../../../types/restore/restored-marker.ts";
import type { ControllerDependencies } from "../../controller-dependencies.ts";
import { clusterPeers } from "../cluster-clients.ts";
import type { ClusterObjects } from "../cluster-objects.ts";
import { peerEndpoint } from "../observe/probe-members.ts";
import { StepError } from "./step-error.ts";

/** Asks a member to verify all its data. It returns once the pass has begun. */
export async function verifyData(
  dependencies: ControllerDependencies,
  cluster: EtcdCluster,
  step: VerifyData,
  objects: ClusterObjects,
): Promise<void> {
  const result = await requestVerification(
    endpointOf(step, objects),
    step.request,
    clusterPeers(dependencies, cluster),
  );
  if (result.kind !== "Accepted")
    throw new StepError(`${step.pod} did not begin to verify its data: ${result.message}`);
}

/** Asks a waiting pod to build a new cluster beside its member's data. It returns once that work has begun. */
export async function promoteVolume(
  dependencies: ControllerDependencies,
  cluster: EtcdCluster,
  step: PromoteVolume,
  objects: ClusterObjects,
): Promise<void> {
  const request = {
    memberId: step.memberId,
    etcdClusterId: step.clusterId,
    bumpRevision: REVISION_BUMP,
    seenRevision: cluster.status?.highestRevision ?? 0,
  };
  const result = await requestPromotion(endpointOf(step, objects), request, clusterPeers(dependencies, cluster));
  if (result.kind !== "Accepted") throw new StepError(`${step.pod} did not begin its promotion: ${result.message}`);
}

function endpointOf({ pod: name, podUid }: VerifyData | PromoteVolume, { pods }: ClusterObjects): string {
  const pod = pods.find(({ pod: { metadata } }) => metadata.uid === podUid)?.pod;
  const endpoint = pod && peerEndpoint(pod);
  if (endpoint === undefined) throw new StepError(`${name} has no IP address`);
  return endpoint;
}
