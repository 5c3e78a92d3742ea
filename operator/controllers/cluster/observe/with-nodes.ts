import {
  NODE_CACHE_MAX_AGE_MS,
  NODE_CACHE_MIN_AGE_MS,
  type Lookup,
  type NodeReader,
  type NodeSummary,
} from "../../../kube/node-reader.ts";
import { HOSTNAME_LABEL, ZONE_LABEL } from "../../../kube/volume-affinity.ts";
import type { Claim, Observation, Pod } from "../../../plan/cluster/observation.ts";
import type { ObservedNode, Topology } from "../../../plan/cluster/observed-node.ts";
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
    if (volume?.kind === "Unknown") return { ...claim, isVolumeUnknown: true };
    if (volume?.kind !== "Found") return claim;
    const { node, zone } = volume.value;
    const found = node && (await reader.nodeOfVolume(node, nodeNameAt(claim.ordinal), maxAgeMs));
    return { ...claim, ...(found && { node: observedNode(node.value, found) }), ...(zone !== undefined && { zone }) };
  };
  const [pods, claims] = await Promise.all([
    Promise.all(observation.pods.map(withPodNode)),
    Promise.all(observation.claims.map(withVolumeNode)),
  ]);
  return { ...observation, pods, claims, topology: await observeTopology(reader, pods) };
}

/** Looks for another node or zone, but only if all pods share one. */
async function observeTopology(reader: NodeReader, pods: readonly Pod[]): Promise<Topology> {
  const [first, ...others] = pods.flatMap(({ node }) => node ?? []);
  if (!first || others.length < 2) return {};
  const node = await reader.node(first.name, NODE_CACHE_MAX_AGE_MS);
  const isOnly = async (label: string, isShared: boolean): Promise<boolean | undefined> => {
    const value = node.kind === "Found" ? node.value.labels[label] : undefined;
    const other = isShared && value !== undefined ? await reader.otherThan(label, value) : undefined;
    return other === undefined || other.kind === "Unknown" ? undefined : other.kind === "Absent";
  };
  const sharesNode = others.every(({ name }) => name === first.name);
  const sharesZone = others.every(({ zone }) => zone === first.zone);
  return { hasOneNode: await isOnly(HOSTNAME_LABEL, sharesNode), hasOneZone: await isOnly(ZONE_LABEL, sharesZone) };
}

/** Checks whether all pods are healthy and none is about to be stopped. No step then depends on a node's state. */
function isAtRest({ cluster, pods, claims, recorded, restoreRequest, replacement, recovery }: Observation): boolean {
  if (recorded.operation || restoreRequest || replacement || recovery || cluster.deletion) return false;
  if (pods.length !== cluster.desired || claims.some(({ renewalCause }) => renewalCause !== undefined)) return false;
  return pods.every(({ ready, upToDate, process }) => ready && upToDate && "healthy" in process && process.healthy);
}

function observedNode(reference: string, lookup: Lookup<NodeSummary>): ObservedNode {
  if (lookup.kind !== "Found") return { name: reference, state: lookup.kind === "Absent" ? "Gone" : "Unknown" };
  const { name, ready, isCordoned, zone, labels } = lookup.value;
  const state = ready === "True" ? "Ready" : ready === "Unknown" ? "Unreachable" : "NotReady";
  return {
    name,
    state,
    ...(isCordoned && { isCordoned }),
    ...(zone !== undefined && { zone }),
    ...("karpenter.sh/nodepool" in labels && { hasKarpenter: true }),
  };
}
