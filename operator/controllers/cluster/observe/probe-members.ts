import type { MemberClients } from "../../../etcd/endpoint-clients.ts";
import { askIdentity, type Identity } from "../../../etcd/identity.ts";
import { memberHealth, type MemberHealth } from "../../../etcd/member-health.ts";
import { listMembers } from "../../../etcd/member-operations.ts";
import type { Member, Process, Waiting } from "../../../plan/cluster/observation.ts";
import { tlsModeOf } from "../../../resources/tls-mode.ts";
import type { HexId } from "../../../types/hex-id.ts";
import { hostUrl, ordinalOfPeerUrl, PORTS, type ClusterAddress } from "../../../types/names.ts";
import type { StoredPod } from "../cluster-objects.ts";
import type { ControllerWorld } from "../../controller-world.ts";

/** Where a pod listens for clients, by its address; undefined while it has none. */
export function clientEndpoint(pod: StoredPod): string | undefined {
  return endpoint(pod, PORTS.client);
}

/** Where a pod listens for its peers, and for the operator. */
export function peerEndpoint(pod: StoredPod): string | undefined {
  return endpoint(pod, PORTS.peer);
}

function endpoint(pod: StoredPod, port: number): string | undefined {
  const ip = pod.status?.podIP;
  if (ip === undefined || ip === "") return undefined;
  return hostUrl(ip, port, tlsModeOf(pod) !== "Disabled");
}

/** What members are asked with. */
export interface MemberPorts extends Pick<ControllerWorld, "askPeer" | "releases"> {
  readonly members: MemberClients;
}

/** What the process in a pod says of itself. What another pod says that has got its address meanwhile does not count. */
export async function probePod({ members, askPeer, releases }: MemberPorts, pod: StoredPod): Promise<Process> {
  const peer = peerEndpoint(pod);
  const client = clientEndpoint(pod);
  if (peer === undefined || client === undefined) return { kind: "Unreachable" };
  const { uid } = pod.metadata;
  const answer = await askIdentity(peer, askPeer);
  if (answer.kind !== "Identity") return answer;
  if (answer.identity.podUid !== uid) return { kind: "Unreachable", message: "another pod answers at its address" };
  const { phase, volume, memberId, message } = answer.identity;
  const told = { ...(memberId !== undefined && { memberId }), ...(message !== undefined && { message }) };
  switch (phase) {
    case "Waiting":
      return { kind: "Waiting", volume, ...told, ...formerOwner(answer.identity) };
    case "Starting":
      return { kind: "Starting", ...told };
    case "Running": {
      const known = releases.of(uid);
      const health = await memberHealth({ client: members.of(client), peerUrl: peer, version: known, ask: askPeer });
      if (health.kind === "Running" && known === undefined && health.version !== "")
        releases.remember(uid, health.version);
      return runningProcess(answer.identity, health);
    }
  }
}

function formerOwner({ formerClusterUid, etcdClusterId }: Identity): Pick<Waiting, "former"> {
  if (formerClusterUid === undefined || etcdClusterId === undefined) return {};
  return { former: { clusterUid: formerClusterUid, clusterId: etcdClusterId } };
}

/** Of a process whose peer port says that it runs. */
function runningProcess({ memberId, etcdClusterId, plainConnections }: Identity, health: MemberHealth): Process {
  if (health.kind === "Running") return { ...health, ...(plainConnections !== undefined && { plainConnections }) };
  const id = memberId === undefined ? {} : { memberId };
  // It does not serve clients (yet).
  if (health.kind === "Unreachable") return { kind: "Starting", ...id, message: health.message };
  if (memberId === undefined || etcdClusterId === undefined) return { kind: "Starting", ...id };
  return { kind: "LoginRequired", memberId, clusterId: etcdClusterId, healthy: health.healthy };
}

/** A pod with what its process says. */
export interface ProbedPod {
  readonly pod: StoredPod;
  readonly process: Process;
}

/**
 * The linearizable member list, asked of the members that run, the healthy ones first, and only of those of the cluster
 * whose id is latched; undefined if none of them has a quorum behind it.
 */
export async function readMembers(
  clients: MemberClients,
  address: ClusterAddress,
  looks: readonly ProbedPod[],
  clusterId: HexId | undefined,
): Promise<readonly Member[] | undefined> {
  const endpoints = votersOf(looks, clusterId);
  if (endpoints.length === 0) return undefined;
  const listed = await listMembers(clients.of(...endpoints));
  if (!listed.ok) return undefined;
  return listed.value.map(({ id, name, isLearner, peerUrls }) => {
    const ordinals = new Set(peerUrls.map((url) => ordinalOfPeerUrl(address, url)));
    const [ordinal] = ordinals;
    return { id, name, isLearner, ordinal: ordinals.size === 1 ? ordinal : undefined };
  });
}

/** Where voters that run take clients, the healthy ones first; with an id only those of that cluster. */
export function votersOf(looks: readonly ProbedPod[], clusterId?: HexId): readonly string[] {
  const running = looks.flatMap(({ pod, process }) => {
    const at = clientEndpoint(pod);
    const isAsked =
      process.kind === "Running" && !process.isLearner && process.clusterId === (clusterId ?? process.clusterId);
    return isAsked && at !== undefined ? [{ at, healthy: process.healthy }] : [];
  });
  return running.toSorted((a, b) => Number(b.healthy) - Number(a.healthy)).map(({ at }) => at);
}
