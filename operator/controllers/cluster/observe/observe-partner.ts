import type { MemberClients } from "../../../etcd/endpoint-clients.ts";
import { fetchIdentity } from "../../../etcd/identity.ts";
import { listMembers } from "../../../etcd/member-operations.ts";
import type { Member } from "../../../plan/cluster/observation.ts";
import type { Partner, PartnerPod } from "../../../plan/cluster/partner/observed-partner.ts";
import { partnerOrdinal, siteView, type ProbedProcess } from "../../../plan/cluster/partner/site-view.ts";
import { desiredEtcdRelease } from "../../../resources/pod/etcd-release.ts";
import { quotaBytes } from "../../../resources/pod/server-arguments.ts";
import { memberCommonName } from "../../../resources/tls/cluster-certificates.ts";
import { isTakingOver } from "../../../types/cluster-spec/takeover-schema.ts";
import { MAX_REPLICAS } from "../../../types/cluster/etcd-cluster-spec.ts";
import type { EtcdCluster } from "../../../types/cluster/etcd-cluster.ts";
import { isAwaitingPartner } from "../../../types/cluster/partner-state.ts";
import { memberClientUrl, peerUrl, podName, type ClusterAddress } from "../../../types/names.ts";
import type { ControllerDependencies } from "../../controller-dependencies.ts";
import { partnerAccess } from "../cluster-clients.ts";
import type { IdentityProber } from "../identity-prober.ts";
import { observedMembers, probeProcess, type ProbeDependencies } from "./probe-members.ts";
import { runningProcesses } from "../../../plan/cluster/running-processes.ts";

/** Every quorum includes one of these pods. */
const FIRST_ORDINALS = Array.from({ length: Math.ceil(MAX_REPLICAS / 2) }, (_, ordinal) => ordinal);

/** The other site, and this site's part of the member list. */
export interface ObservedPartner {
  readonly partner: Partner;
  readonly members: readonly Member[] | undefined;
  /** For a standby, a client of the primary. The standby's own members may be missing, or about to be removed. */
  readonly primaryClient: ReturnType<MemberClients["clientFor"]> | undefined;
}

/** What the operator has learned from this site's own pods. */
interface OwnProbes {
  readonly probes: readonly ProbedProcess[];
  readonly members: readonly Member[] | undefined;
  readonly probedMs: number;
}

/** Observes the partner. Returns undefined if the spec has none, and no member of a former one remains. */
export async function observePartner(
  dependencies: ControllerDependencies & { readonly prober: IdentityProber },
  cluster: EtcdCluster,
  own: OwnProbes,
): Promise<ObservedPartner | undefined> {
  const { metadata, spec, status } = cluster;
  const address = spec.partner ?? status?.partner;
  const isAwaited = isAwaitingPartner(cluster);
  if (!address || isTakingOver(status) || (status?.clusterID === undefined && !isAwaited)) return undefined;
  const known = own.members?.flatMap((member) => partnerOrdinal(address, member) ?? []) ?? [];
  if (!spec.partner && own.members && known.length === 0) return undefined;
  const access = partnerAccess(dependencies, cluster, address.name);
  const probed = await Promise.all(
    [...new Set(known.length > 0 ? known : FIRST_ORDINALS)]
      .toSorted((a, b) => a - b)
      .map((ordinal) => probePartnerPod(access && { ...dependencies, ...access }, cluster, address, ordinal)),
  );
  const serving = probed.find(
    ({ running }) =>
      running?.healthy === true && !running.isLearner && (isAwaited || running.clusterId === status?.clusterID),
  );
  const client = serving && access?.members.clientFor(memberClientUrl(address, serving.ordinal, true));
  const remoteList = own.members || !client ? undefined : await listMembers(client);
  const listed = remoteList?.ok ? observedMembers(metadata, remoteList.value) : own.members;
  const { role, members, misplaced } = siteView(cluster, address, own.probes, listed);
  const pods = probed.map((pod) => {
    return { ...pod, memberId: listed?.find((member) => partnerOrdinal(address, member) === pod.ordinal)?.id };
  });
  const quotas = runningProcesses(own.probes).flatMap(({ dbSizeQuota }) => dbSizeQuota ?? []);
  const partner: Partner = {
    name: address.name,
    namespace: address.namespace,
    role,
    isRequested: spec.partner !== undefined,
    isAwaited,
    requestedSwitchover: spec.partner?.switchover ?? 0,
    quotaBytes: quotas.length > 0 ? Math.min(...quotas) : quotaBytes(spec),
    usedSwitchover: (isAwaited ? spec.partner?.switchover : status?.partner?.switchovers) ?? 0,
    release: desiredEtcdRelease(cluster, undefined),
    pods,
    misplaced,
    probedMs: own.probedMs,
    lastSyncTime: status?.partner?.lastSyncTime,
  };
  return { partner, members, primaryClient: role === "Standby" ? client : undefined };
}

async function probePartnerPod(
  dependencies: ProbeDependencies | undefined,
  { metadata }: EtcdCluster,
  partner: ClusterAddress,
  ordinal: number,
): Promise<Omit<PartnerPod, "memberId">> {
  const silent = { ordinal, name: podName(partner.name, ordinal), running: undefined, admitsMembers: false };
  if (!dependencies) return { ...silent, problem: "the operator has no certificate yet" };
  const urls = { peer: peerUrl(partner, ordinal, true), client: memberClientUrl(partner, ordinal, true) };
  const target = { uid: `${metadata.uid} ${urls.peer}`, node: undefined };
  const result = await dependencies.prober.probe(target, () => fetchIdentity(urls.peer, dependencies.requestPeer));
  const process = result.kind === "Identity" ? await probeProcess(dependencies, result.identity, urls) : result;
  const problem = ("message" in process ? process.message : undefined) ?? "it does not serve";
  if (process.kind !== "Running") return { ...silent, problem };
  const admitsMembers = process.site?.peerNames.includes(memberCommonName(metadata.name)) === true;
  return { ...silent, running: process, admitsMembers, problem };
}
