import {
  NODE_CACHE_MAX_AGE_MS,
  NODE_CACHE_MIN_AGE_MS,
  type Lookup,
  type NodeReader,
  type NodeSummary,
} from "../../../kube/node-reader.ts";
import type { Claim, Observation, Pod } from "../../../plan/cluster/observation.ts";
import type { ObservedNode } from "../../../plan/cluster/observed-node.ts";
import type { ClusterObjects } from "../cluster-objects.ts";

/** Adds to an observation the node of each pod, and the node or zone that each volume is tied to. */
export async function withNodes(
  reader: NodeReader,
  objects: ClusterObjects,
  observation: Observation,
): Promise<Observation> {
  const maxAgeMs = isAtRest(observation) ? NODE_CACHE_MAX_AGE_MS : NODE_CACHE_MIN_AGE_MS;
  const nodeNameAt = (ordinal: number): string | undefined =>
    objects.pods.find((entry) => entry.ordinal === ordinal)?.pod.spec?.nodeName;
  const withPodNode = async (pod: Pod): Promise<Pod> => {
    const name = nodeNameAt(pod.ordinal);
    return name ? { ...pod, node: observedNode(name, await reader.node(name, maxAgeMs)) } : pod;
  };
  const withVolumeNode = async (claim: Claim): Promise<Claim> => {
    const name = objects.claims.find(({ ordinal }) => ordinal === claim.ordinal)?.claim.spec?.volumeName;
    const volume = name ? await reader.volume(name, claim.uid) : undefined;
    if (volume?.kind !== "Found") return claim;
    const { node, zone } = volume.value;
    const found = node && (await reader.nodeOfVolume(node, nodeNameAt(claim.ordinal), maxAgeMs));
    return { ...claim, ...(found && { node: observedNode(node.value, found) }), ...(zone !== undefined && { zone }) };
  };
  const [pods, claims] = await Promise.all([
    Promise.all(observation.pods.map(withPodNode)),
    Promise.all(observation.claims.map(withVolumeNode)),
  ]);
  return { ...observation, pods, claims };
}

/** Checks whether all pods are healthy and none is about to be stopped. No step then depends on a node's state. */
function isAtRest({ cluster, pods, claims, recorded, inPlaceRestore, recovery }: Observation): boolean {
  if (recorded.operation || inPlaceRestore || recovery || cluster.deletion) return false;
  if (pods.length !== cluster.desired || claims.some(({ renewalCause }) => renewalCause !== undefined)) return false;
  return pods.every(({ ready, upToDate, process }) => ready && upToDate && "healthy" in process && process.healthy);
}

function observedNode(reference: string, lookup: Lookup<NodeSummary>): ObservedNode {
  if (lookup.kind !== "Found") return { name: reference, state: lookup.kind === "Absent" ? "Gone" : "Unknown" };
  const { name, ready, isCordoned, zone } = lookup.value;
  const state = ready === "True" ? "Ready" : ready === "Unknown" ? "Unreachable" : "NotReady";
  return { name, state, ...(isCordoned && { isCordoned }), ...(zone !== undefined && { zone }) };
}
