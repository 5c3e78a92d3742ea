import { fetchIdentity } from "../../../etcd/identity.ts";
import { standbyVolume, type StandbyVolume } from "../../../plan/cluster/partner/divergence.ts";
import type { PartnerPod } from "../../../plan/cluster/partner/observed-partner.ts";
import { memberCommonName } from "../../../resources/tls/cluster-certificates.ts";
import { MAX_REPLICAS } from "../../../types/cluster/etcd-cluster-spec.ts";
import type { EtcdCluster } from "../../../types/cluster/etcd-cluster.ts";
import { isFirstIncarnation } from "../../../types/cluster/incarnation.ts";
import type { ReceivedReport } from "../../../types/cluster/operator-report.ts";
import { isAwaitingPartner } from "../../../types/cluster/partner-state.ts";
import { memberClientUrl, peerUrl, podName, type ClusterAddress } from "../../../types/names.ts";
import { probeProcess, type ProbeDependencies } from "./probe-members.ts";

/** Without kept copies, every quorum includes one of the first pods, up to this count. */
const FIRST_PODS = Math.ceil(MAX_REPLICAS / 2);

/** A pod of the other site. It has `volume` if that holds a member with this cluster's ID. */
export type ProbedPartnerPod = Omit<PartnerPod, "memberId"> & {
  readonly volume?: StandbyVolume;
  readonly report?: ReceivedReport;
};

/**
 * Probes the partner's pods with the ordinals in `known`. If none is known, a new site tries all, and others the first.
 * A failover moves members past its kept copies, so if none of those pods runs a member, the others are searched too.
 */
export async function probePartner(
  dependencies: ProbeDependencies | undefined,
  cluster: EtcdCluster,
  partner: ClusterAddress,
  known: readonly number[],
): Promise<readonly ProbedPartnerPod[]> {
  const count = isAwaitingPartner(cluster) ? MAX_REPLICAS : FIRST_PODS;
  const all = Array.from({ length: MAX_REPLICAS }, (_, ordinal) => ordinal);
  const expected = known.length > 0 ? [...new Set(known)].toSorted((a, b) => a - b) : all.slice(0, count);
  const probe = (ordinals: readonly number[]): Promise<readonly ProbedPartnerPod[]> =>
    Promise.all(ordinals.map((ordinal) => probePartnerPod(dependencies, cluster, partner, ordinal)));
  const pods = await probe(expected);
  if (pods.some(({ running }) => running)) return pods;
  const others = await probe(all.filter((ordinal) => !expected.includes(ordinal)));
  return [...pods, ...others.filter(({ running }) => running && running.clusterId !== cluster.status?.clusterID)];
}

async function probePartnerPod(
  dependencies: ProbeDependencies | undefined,
  { metadata, status }: EtcdCluster,
  partner: ClusterAddress,
  ordinal: number,
): Promise<ProbedPartnerPod> {
  const name = podName(partner.name, ordinal);
  const silent = { ordinal, name, running: undefined, hasData: undefined, admitsMembers: false };
  if (!dependencies) return { ...silent, problem: "the operator has no certificate yet" };
  const urls = { peer: peerUrl(partner, ordinal, true), client: memberClientUrl(partner, ordinal, true) };
  const target = { uid: `${metadata.uid} ${urls.peer}`, node: undefined };
  const result = await dependencies.prober.probe(target, () => fetchIdentity(urls.peer, dependencies.requestPeer));
  if (result.kind !== "Identity") return { ...silent, problem: result.message };
  const { identity } = result;
  const process = await probeProcess(dependencies, identity, urls);
  const volume = identity.etcdClusterId === status?.clusterID ? standbyVolume(name, process) : undefined;
  const responding = {
    ...silent,
    // A volume with the prepared data of a restore is reported as empty too.
    hasData: identity.volume !== "Empty" || !isFirstIncarnation(identity.clusterUid),
    problem: ("message" in process ? process.message : undefined) ?? "it does not serve",
    ...(volume && { volume }),
    ...(identity.operatorReport && { report: identity.operatorReport }),
  };
  if (process.kind !== "Running") return responding;
  const admitsMembers = process.site?.peerNames.includes(memberCommonName(metadata.name)) === true;
  return { ...responding, running: process, admitsMembers };
}
