import type { EtcdCluster } from "#/operator/types/cluster/etcd-cluster.ts";
import { hexId } from "#/operator/types/hex-id.ts";
import type { Client } from "#/server/client/client.ts";
import type { EtcdClients } from "../harness/etcd-clients.ts";
import { isReady, type Pod } from "../harness/kube-objects.ts";
import type { NamespaceObjects } from "../harness/namespace-objects.ts";
import type { ProcessStatus, Observation, ObservedPod } from "./observation.ts";
import { fetchMemberList } from "./member-list-poller.ts";

const STATUS_TIMEOUT_MS = 1500;
const READ_TIMEOUT_MS = 2000;

/** The dependencies of `observeCluster`. */
export interface ObservationSources {
  readonly objects: NamespaceObjects;
  readonly clients: EtcdClients;
  readonly cluster: string;
  readonly nowMs: () => number;
  /** Called before any member is contacted, because the EtcdCluster determines which TLS settings to use. */
  readonly onCluster: (object: EtcdCluster) => Promise<void>;
  readonly onPodAddress: (podUid: string, address: string) => void;
}

/** Reads the Kubernetes objects and queries every member. Returns undefined if the EtcdCluster does not exist. */
export async function observeCluster(sources: ObservationSources): Promise<Observation | undefined> {
  const { objects, clients, cluster, nowMs, onCluster, onPodAddress } = sources;
  const [object, pods] = await Promise.all([objects.cluster(cluster), objects.pods(cluster)]);
  if (!object) return undefined;
  await onCluster(object);
  const addresses = pods.flatMap(({ metadata, status }) => {
    if (status?.podIP === undefined) return [];
    onPodAddress(metadata.uid, status.podIP);
    return [status.podIP];
  });
  clients.closeAllExcept(addresses);
  const memberClients = addresses.map((address) => clients.forAddress(address));
  const [observedPods, list, isReadable] = await Promise.all([
    Promise.all(pods.map((pod) => observePod(pod, clients))),
    fetchMembers(memberClients),
    canRead(memberClients),
  ]);
  return { atMs: nowMs(), ...clusterFields(object), pods: observedPods, ...list, isReadable };
}

function clusterFields({ metadata, spec, status = {} }: EtcdCluster) {
  const { observedGeneration, clusterID, conditions = [] } = status;
  return {
    desiredReplicas: spec.replicas,
    isDeleting: metadata.deletionTimestamp !== undefined,
    generation: metadata.generation ?? 0,
    ...(observedGeneration !== undefined && { observedGeneration }),
    isAvailable: conditions.some(
      ({ type, status: conditionStatus }) => type === "Available" && conditionStatus === "True",
    ),
    ...(clusterID !== undefined && { recordedClusterId: clusterID }),
  };
}

async function observePod(pod: Pod, clients: EtcdClients): Promise<ObservedPod> {
  const { name, uid, deletionTimestamp } = pod.metadata;
  const address = pod.status?.podIP;
  const process = address === undefined ? undefined : await fetchStatus(clients.forAddress(address));
  const isTerminating = deletionTimestamp !== undefined;
  return { name, uid, isReady: isReady(pod), isTerminating, isStoppedByScenario: false, ...(process && { process }) };
}

async function fetchStatus({ maintenance }: Client): Promise<ProcessStatus | undefined> {
  try {
    const { header, leader, raftTerm } = await maintenance.status({}, { timeoutMs: STATUS_TIMEOUT_MS });
    if (!header) return undefined;
    return {
      memberId: hexId(header.memberId),
      clusterId: hexId(header.clusterId),
      isLeader: leader === header.memberId,
      hasLeader: leader !== 0n,
      raftTerm: Number(raftTerm),
    };
  } catch {
    return undefined;
  }
}

async function fetchMembers(clients: readonly Client[]): Promise<Pick<Observation, "members" | "listedClusterId">> {
  try {
    const { members, clusterId } = await fetchMemberList(clients, READ_TIMEOUT_MS);
    return { members, ...(clusterId !== undefined && { listedClusterId: clusterId }) };
  } catch {
    return {};
  }
}

function canRead(clients: readonly Client[]): Promise<boolean> {
  const reads = clients.map(({ kv }) => kv.range({ key: Buffer.of(0) }, { timeoutMs: READ_TIMEOUT_MS }));
  return Promise.any(reads).then(
    () => true,
    () => false,
  );
}
