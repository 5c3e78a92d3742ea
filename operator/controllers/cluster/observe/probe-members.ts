import type { MemberClients } from "../../../etcd/endpoint-clients.ts";
import { fetchIdentity, type Identity } from "../../../etcd/identity.ts";
import { memberHealth, type MemberHealth } from "../../../etcd/member-health.ts";
import { listMembers, type EtcdMember } from "../../../etcd/member-operations.ts";
import type { Member, Process, Waiting } from "../../../plan/cluster/observation.ts";
import { podTlsMode } from "../../../resources/tls/tls-mode.ts";
import type { CompactionHold } from "../../../types/cluster/compaction-hold.ts";
import type { FaultReport } from "../../../types/cluster/fault-report.ts";
import type { ReceivedReport } from "../../../types/cluster/operator-report.ts";
import type { HexId } from "../../../types/hex-id.ts";
import { hostUrl, ordinalOfPeerUrl, PORTS, type ClusterAddress } from "../../../types/names.ts";
import type { StoredPod } from "../cluster-objects.ts";
import type { IdentityProber } from "../identity-prober.ts";
import type { ControllerDependencies } from "../../controller-dependencies.ts";

/** Returns the pod's client URL, built from its IP address, or undefined while it has no address. */
export function clientEndpoint(pod: StoredPod): string | undefined {
  return endpoint(pod, PORTS.client);
}

/**
 * Returns the pod's peer URL. The operator also uses it to probe the pod and to send permits, which allow the pod to
 * start a member.
 */
export function peerEndpoint(pod: StoredPod): string | undefined {
  return endpoint(pod, PORTS.peer);
}

function endpoint(pod: StoredPod, port: number): string | undefined {
  const ip = pod.status?.podIP;
  if (ip === undefined || ip === "") return undefined;
  return hostUrl(ip, port, podTlsMode(pod) !== "Disabled");
}

/** The dependencies that probing a member needs. */
export interface ProbeDependencies extends Pick<ControllerDependencies, "requestPeer" | "podVersions" | "clock"> {
  readonly members: MemberClients;
  readonly prober: IdentityProber;
}

/** A pod's process, the report that the pod keeps for the partner's operator, and its member's compaction hold. */
export interface ProbeResult {
  readonly process: Process;
  readonly report?: ReceivedReport | undefined;
  readonly compactionHold?: CompactionHold | undefined;
}

/**
 * Probes the process in a pod: fetches its identity from the peer port and, if it is running, checks its health. A
 * response from another pod that has taken over the address counts as Unreachable.
 */
export async function probePod(dependencies: ProbeDependencies, pod: StoredPod): Promise<ProbeResult> {
  const { requestPeer, prober } = dependencies;
  const peer = peerEndpoint(pod);
  const client = clientEndpoint(pod);
  if (peer === undefined || client === undefined) return { process: { kind: "Unreachable" } };
  const { uid } = pod.metadata;
  const result = await prober.probe({ uid, node: pod.spec?.nodeName }, () => fetchIdentity(peer, requestPeer));
  if (result.kind !== "Identity") return { process: result };
  if (result.identity.podUid !== uid)
    return { process: { kind: "Unreachable", message: "a different pod responds at its address" } };
  const process = await probeProcess(dependencies, result.identity, { peer, client });
  return { process, report: result.identity.operatorReport, compactionHold: result.identity.compactionHold };
}

/** Completes the probe of a process that has reported its identity at these URLs. */
export async function probeProcess(
  { members, requestPeer, podVersions, clock }: ProbeDependencies,
  identity: Identity,
  { peer, client }: { readonly peer: string; readonly client: string },
): Promise<Process> {
  const { podUid: uid, phase, volume, memberId, message, task, peerChecks, promotion, diverged } = identity;
  const reported = { ...(memberId !== undefined && { memberId }), ...(message !== undefined && { message }) };
  const faults = faultReport(identity);
  switch (phase) {
    case "Waiting":
      return {
        kind: "Waiting",
        volume,
        ...reported,
        ...formerOwner(identity),
        ...(peerChecks && { peerChecks }),
        ...(promotion && { promotion }),
        ...(diverged && { diverged }),
      };
    case "Starting":
      return { kind: "Starting", ...reported, ...faults, ...(task && { task }), ...counters(identity) };
    case "Running": {
      const cachedVersion = podVersions.get(uid, clock.monotonicMs());
      const health = await memberHealth({
        client: members.clientFor(client),
        peerUrl: peer,
        version: cachedVersion,
        sendRequest: requestPeer,
        isImpaired: faults.impairment !== undefined,
      });
      if (health.kind === "Running" && cachedVersion === undefined && health.version !== "")
        podVersions.set(uid, health.version, clock.monotonicMs());
      // The counters of any other member grow with the clients' writes, and would hide a stall.
      const isBehind = health.kind === "Running" && (health.isLearner || (!health.healthy && !faults.impairment));
      const progress = { ...(task && { task }), ...(isBehind && counters(identity)) };
      return { ...runningProcess(identity, health), ...faults, ...progress };
    }
  }
}

function counters({ progress, appliedIndex }: Identity): Pick<Identity, "progress" | "appliedIndex"> {
  return { ...(progress !== undefined && { progress }), ...(appliedIndex !== undefined && { appliedIndex }) };
}

function faultReport({ impairment, damage, refusesToStart, verification, diverged }: Identity): FaultReport {
  return {
    ...(impairment && { impairment }),
    ...(damage && { damage }),
    ...(refusesToStart && { refusesToStart }),
    ...(verification && { verification }),
    ...(diverged && { diverged }),
  };
}

function formerOwner({
  volume,
  formerClusterUid,
  etcdClusterId: clusterId,
}: Identity): Pick<Waiting, "ownerClusterId" | "former"> {
  if (volume !== "Foreign" || clusterId === undefined) return {};
  return formerClusterUid === undefined
    ? { ownerClusterId: clusterId }
    : { former: { clusterUid: formerClusterUid, clusterId } };
}

/** Classifies a process whose peer port reports that it is running. */
function runningProcess(identity: Identity, health: MemberHealth): Process {
  const { memberId, etcdClusterId, plainConnections, space, dataFormat, lastEntry, policy, site } = identity;
  if (health.kind === "Running")
    return {
      ...health,
      ...(plainConnections !== undefined && { plainConnections }),
      ...(space && { space }),
      ...(policy && { policy }),
      ...(site && { site }),
      ...(identity.holdsClients && { holdsClients: true }),
      ...(identity.holdsUntilJump && { holdsUntilJump: true }),
      ...(lastEntry && { lastEntry }),
      ...(dataFormat !== undefined && { dataFormat }),
    };
  const id = memberId === undefined ? {} : { memberId };
  // The process does not serve clients, or not yet.
  if (health.kind === "Unreachable") return { kind: "Starting", ...id, message: health.message };
  if (memberId === undefined || etcdClusterId === undefined) return { kind: "Starting", ...id };
  return { kind: "LoginRequired", memberId, clusterId: etcdClusterId, healthy: health.healthy };
}

/** A pod and the result of probing its process. */
export interface ProbedPod {
  readonly pod: StoredPod;
  readonly process: Process;
}

/**
 * Reads the member list linearizably from the running voters, healthy ones first. If the status records a cluster ID,
 * only members of that cluster are queried. Returns undefined if none of them has a quorum.
 */
export async function readMembers(
  clients: MemberClients,
  address: ClusterAddress,
  probes: readonly ProbedPod[],
  clusterId: HexId | undefined,
): Promise<readonly Member[] | undefined> {
  const endpoints = runningVoterEndpoints(probes, clusterId);
  if (endpoints.length === 0) return undefined;
  const listed = await listMembers(clients.clientFor(...endpoints));
  return listed.ok ? observedMembers(address, listed.value) : undefined;
}

/**
 * Adds to each entry of a member list the ordinal of the pod that its peer URLs name. An entry without such a pod keeps
 * its URLs instead.
 */
export function observedMembers(address: ClusterAddress, listed: readonly EtcdMember[]): readonly Member[] {
  return listed.map(({ id, name, isLearner, peerUrls, clientUrls }) => {
    const ordinals = new Set(peerUrls.map((url) => ordinalOfPeerUrl(address, url)));
    const [ordinal] = ordinals.size === 1 ? ordinals : [];
    if (ordinal === undefined) return { id, name, isLearner, ordinal, peerUrls, clientUrls };
    const hasTlsPeerUrl = peerUrls.some((url) => url.startsWith("https:"));
    return { id, name, isLearner, ordinal, ...(hasTlsPeerUrl && { hasTlsPeerUrl }) };
  });
}

/**
 * Returns the client URLs of the running voters, healthy ones first. If `clusterId` is given, only the voters of that
 * cluster are included.
 */
export function runningVoterEndpoints(probes: readonly ProbedPod[], clusterId?: HexId): readonly string[] {
  const running = probes.flatMap(({ pod, process }) => {
    const url = clientEndpoint(pod);
    const isEligible =
      process.kind === "Running" && !process.isLearner && process.clusterId === (clusterId ?? process.clusterId);
    return isEligible && url !== undefined ? [{ url, healthy: process.healthy }] : [];
  });
  return running.toSorted((a, b) => Number(b.healthy) - Number(a.healthy)).map(({ url }) => url);
}
