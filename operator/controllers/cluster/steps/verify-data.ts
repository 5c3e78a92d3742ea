import { requestVerification } from "../../../etcd/identity.ts";
import type { VerifyData } from "../../../plan/cluster/step.ts";
import type { EtcdCluster } from "../../../types/cluster/etcd-cluster.ts";
import type { ControllerDependencies } from "../../controller-dependencies.ts";
import { clusterPeers } from "../cluster-clients.ts";
import type { ClusterObjects } from "../cluster-objects.ts";
import { peerEndpoint } from "../observe/probe-members.ts";
import { StepError } from "./step-error.ts";

/** Asks a member to verify all its data. It returns once the pass has begun. */
export async function verifyData(
  dependencies: ControllerDependencies,
  cluster: EtcdCluster,
  { pod: name, podUid, request }: VerifyData,
  { pods }: ClusterObjects,
): Promise<void> {
  const pod = pods.find(({ pod: { metadata } }) => metadata.uid === podUid)?.pod;
  const endpoint = pod && peerEndpoint(pod);
  if (endpoint === undefined) throw new StepError(`${name} has no IP address`);
  const result = await requestVerification(endpoint, request, clusterPeers(dependencies, cluster));
  if (result.kind !== "Accepted") throw new StepError(`${name} did not begin to verify its data: ${result.message}`);
}
