import type { MemberClient } from "../../../etcd/endpoint-clients.ts";
import { listMembers } from "../../../etcd/member-operations.ts";
import type { Member } from "../../../plan/cluster/observation.ts";
import { divergedPods, standbyVolume, type StandbyVolume } from "../../../plan/cluster/partner/divergence.ts";
import type { Partner } from "../../../plan/cluster/partner/observed-partner.ts";
import { partnerOrdinal, siteView, type SiteView } from "../../../plan/cluster/partner/site-view.ts";
import { runningProcesses } from "../../../plan/cluster/running-processes.ts";
import { quotaBytes } from "../../../resources/pod/server-arguments.ts";
import { isTakingOver } from "../../../types/cluster-spec/takeover-schema.ts";
import type { EtcdCluster } from "../../../types/cluster/etcd-cluster.ts";
import { isAwaitingPartner } from "../../../types/cluster/partner-state.ts";
import { memberClientUrl, podName, type ClusterAddress } from "../../../types/names.ts";
import type { ControllerDependencies } from "../../controller-dependencies.ts";
import { siteUsers } from "../../user/site-users.ts";
import { partnerAccess } from "../cluster-clients.ts";
import type { IdentityProber } from "../identity-prober.ts";
import { observedMembers, type ProbedPod } from "./probe-members.ts";
import { probePartner, type ProbedPartnerPod } from "./probe-partner.ts";
import { copyOrdinals } from "../cluster-objects.ts";
import type { ObjectsWithSecrets } from "../../tls/observe-member-secrets.ts";

/** The other site, and this site's part of the member list. */
export interface ObservedPartner {
  readonly partner: Partner;
  readonly members: readonly Member[] | undefined;
  /** For a standby, a client of the primary. The standby's own members may be missing, or about to be removed. */
  readonly primaryClient: MemberClient | undefined;
}

/** What the operator has learned from this site's own pods. */
interface OwnProbes {
  readonly probes: readonly ProbedPod[];
  readonly members: readonly Member[] | undefined;
  readonly probedMs: number;
  readonly objects: ObjectsWithSecrets;
  /** Reads `members` again. */
  readonly listMembers: () => Promise<readonly Member[] | undefined>;
}

type ComparedSites = SiteView & Pick<Partner, "diverged" | "pods">;

/** Observes the partner. Returns undefined if the spec has none, and no member of a former one remains. */
export async function observePartner(
  dependencies: ControllerDependencies & { readonly prober: IdentityProber },
  cluster: EtcdCluster,
  own: OwnProbes,
): Promise<ObservedPartner | undefined> {
  const { metadata, spec, status } = cluster;
  const address = spec.partner ?? status?.partner;
  const isAwaited = isAwaitingPartner(cluster);
  if (!address || isTakingOver(status)) return undefined;
  const known = own.members?.flatMap((member) => partnerOrdinal(address, member) ?? []) ?? [];
  if (!spec.partner && own.members && known.length === 0) return undefined;
  const access = partnerAccess(dependencies, cluster, address.name);
  const probed = await probePartner(access && { ...dependencies, ...access }, cluster, address, known);
  const serving = probed.find(
    ({ running }) =>
      running?.healthy === true && !running.isLearner && (isAwaited || running.clusterId === status?.clusterID),
  );
  const client = serving && access?.members.clientFor(memberClientUrl(address, serving.ordinal, true));
  const isOutdated = predatesSwitchover(cluster, serving);
  const remoteList = own.members || !client || isOutdated ? undefined : await listMembers(client);
  const listed = remoteList?.ok ? observedMembers(metadata, remoteList.value) : own.members;
  let sites = compareSites(cluster, address, own, probed, listed);
  // The own list is older than the partner's probes, so a switchover or a new member may explain a contradiction.
  if (own.members && contradictsOwnPrimary(sites, serving))
    sites = compareSites(cluster, address, own, probed, await own.listMembers());
  const { role, members, misplaced, diverged, pods } = sites;
  const quotas = runningProcesses(own.probes).flatMap(({ dbSizeQuota }) => dbSizeQuota ?? []);
  const partner: Partner = {
    name: address.name,
    namespace: address.namespace,
    role,
    isRequested: spec.partner !== undefined,
    isAwaited,
    mayBootstrap: isAwaited && !spec.bootstrap?.restore && !spec.bootstrap?.takeOver,
    diverged,
    requestedSwitchover: spec.partner?.switchover ?? 0,
    quotaBytes: quotas.length > 0 ? Math.min(...quotas) : quotaBytes(spec),
    usedSwitchover: (isAwaited ? spec.partner?.switchover : status?.partner?.switchovers) ?? 0,
    release: own.objects.settings.compatibility,
    pods,
    report: probed.flatMap(({ report }) => report ?? []).toSorted((a, b) => a.ageMs - b.ageMs)[0],
    users: siteUsers(dependencies, cluster),
    misplaced,
    probedMs: own.probedMs,
    lastSyncTime: status?.partner?.lastSyncTime,
  };
  return { partner, members, primaryClient: role === "Standby" ? client : undefined };
}

/** Checks whether this site counts as the primary, although the partner does not look like its standby. */
function contradictsOwnPrimary({ role, diverged }: ComparedSites, serving: ProbedPartnerPod | undefined): boolean {
  const servesInOtherRole = serving !== undefined && serving.running?.site?.role !== "Standby";
  return role === "Primary" && (diverged.length > 0 || servesInOtherRole);
}

/** A partner that has come back from before this site's switchover lists this site's voters as its standby. */
function predatesSwitchover({ status }: EtcdCluster, pod: ProbedPartnerPod | undefined): boolean {
  const { role, switchovers = 0 } = status?.partner ?? {};
  return role === "Primary" && (pod?.running?.site?.switchovers ?? switchovers) < switchovers;
}

/**
 * Derives the roles from the member list, and compares the histories. The list of a primary that lacks a standby's
 * writes is not that standby's list, so the standby then changes no member and deletes no volume.
 */
function compareSites(
  cluster: EtcdCluster,
  address: ClusterAddress,
  own: OwnProbes,
  probed: readonly ProbedPartnerPod[],
  listed: readonly Member[] | undefined,
): ComparedSites {
  const pods = probed.map(({ volume: _volume, report: _report, ...pod }) => {
    return { ...pod, memberId: listed?.find((member) => partnerOrdinal(address, member) === pod.ordinal)?.id };
  });
  if (cluster.status?.clusterID === undefined && !isAwaitingPartner(cluster))
    return { role: "Primary", members: own.members, misplaced: undefined, diverged: [], pods };
  const view = siteView(cluster, address, own.probes, listed);
  const isPrimary = view.role === "Primary";
  const primary = isPrimary ? runningProcesses(own.probes) : probed.flatMap(({ running }) => running ?? []);
  const reports = primary.flatMap(({ clusterId, site }) =>
    clusterId === cluster.status?.clusterID && site ? [site] : [],
  );
  const volumes = isPrimary
    ? probed.flatMap(({ volume }) => volume ?? [])
    : ownVolumes(cluster, own, reports.length > 0);
  const diverged = divergedPods(volumes, listed, reports);
  const isCutOff = !isPrimary && diverged.length > 0;
  return { ...view, ...(isCutOff && { members: undefined, misplaced: undefined }), diverged, pods };
}

/** Only the status knows the member of a silent pod. That suffices if the primary has reported its removals. */
function ownVolumes(
  cluster: EtcdCluster,
  { probes, objects }: OwnProbes,
  listsRemovals: boolean,
): readonly StandbyVolume[] {
  const { metadata, status } = cluster;
  // The primary need not know the member on a kept copy.
  const { kept } = copyOrdinals(cluster, objects);
  const reported = probes.flatMap(({ pod, process }) => standbyVolume(pod.metadata.name, process) ?? []);
  const silent = (status?.members ?? []).filter(({ name }) => {
    return (
      listsRemovals &&
      (probes.find(({ pod }) => pod.metadata.name === name)?.process.kind ?? "Unreachable") === "Unreachable"
    );
  });
  return [
    ...reported,
    ...silent.map(({ name, id }) => ({ pod: name, memberId: id, isDiverged: false, wasToldOfRemoval: false })),
  ].filter(({ pod, isDiverged }) => isDiverged || !kept.some((ordinal) => pod === podName(metadata.name, ordinal)));
}
