import type { SiteRole } from "../../../types/cluster-spec/partner-schema.ts";
import type { ReceivedReport } from "../../../types/cluster/operator-report.ts";
import type { RunningMember } from "../../../types/cluster/running-member.ts";
import type { HexId } from "../../../types/hex-id.ts";
import type { ClusterAddress } from "../../../types/names.ts";

/**
 * The other site of a primary and its standby. Its members are left out of `Observation.members`, and a standby's own
 * members appear there as voters once they have joined. The ordinary rules can therefore run each site.
 */
export interface Partner extends ClusterAddress {
  /** The role of this site, not of the partner. It is certain only while the member list is known. */
  readonly role: SiteRole;
  /** False once the spec has lost the partner, whose members then have to be removed. */
  readonly isRequested: boolean;
  /** Whether this site has no data yet, and must not bootstrap any. */
  readonly isAwaited: boolean;
  /** Whether this site is awaited, and becomes the primary if neither site has data. */
  readonly mayBootstrap: boolean;
  /** The standby's pods whose history is not part of the primary's. A standby that has any gets no member list. */
  readonly diverged: readonly string[];
  /** `spec.partner.switchover`. */
  readonly requestedSwitchover: number;
  /** The highest number that the status knows, or that a new site's manifest brings along. A restore lowers the members'. */
  readonly usedSwitchover: number;
  /** The etcd release that this site's members are compatible with, such as `v3.7`. */
  readonly release: string;
  /** The quota of this site's running members, or else of its spec. */
  readonly quotaBytes: number;
  /** The partner's members. If none is known, these are its first pods. */
  readonly pods: readonly PartnerPod[];
  /** The newest report of the partner's operator that one of its pods has. */
  readonly report: ReceivedReport | undefined;
  /** This site's EtcdUsers, beside the partner's. */
  readonly users?: SiteUsers;
  /** An own member that was added for the other role, by a request that a switchover has overtaken. */
  readonly misplaced: { readonly id: HexId; readonly ordinal: number | undefined } | undefined;
  /** The time before the first member was probed. */
  readonly probedMs: number;
  /** `status.partner.lastSyncTime`. */
  readonly lastSyncTime: string | undefined;
}

/** User names in etcd, for the comparison of two sites. */
export interface SiteUsers {
  /** Those that have an EtcdUser in this site. */
  readonly declared: readonly string[];
  /** Those of them that exist, as far as their EtcdUsers know. */
  readonly working: readonly string[];
  /** `status.partner.missingUsers`. */
  readonly recordedMissing: readonly string[];
}

/** One pod of the other site. */
export interface PartnerPod {
  readonly ordinal: number;
  readonly name: string;
  /** Undefined unless the member list has the pod. */
  readonly memberId: HexId | undefined;
  /** Undefined unless a member responds there. It may belong to another cluster. */
  readonly running: RunningMember | undefined;
  /** Whether the pod's volume has data. Undefined if the pod does not respond. */
  readonly hasData: boolean | undefined;
  /** Whether its peer port admits this site's members. */
  readonly admitsMembers: boolean;
  /** Why no member responds. */
  readonly problem: string;
}

/**
 * Checks whether this site belongs to a cluster, or waits to join one. Otherwise it is bootstrapping, adopting volumes or
 * replacing its data, and observes its partner only to avoid a second primary.
 */
export function isPaired({ partner, recorded }: OwnCluster): boolean {
  return partner !== undefined && (partner.isAwaited || recorded.clusterId !== undefined);
}

/** Checks whether the partner has voters, so that this site's members cannot form a quorum by themselves. */
export function dependsOnPartner({ partner }: { readonly partner?: Partner }): boolean {
  return partner !== undefined && partner.role !== "Primary";
}

/** Returns the members that respond in the other site, whichever cluster they belong to. */
export function respondingPartners(partner: Partner | undefined): readonly RunningMember[] {
  return partner?.pods.flatMap(({ running }) => running ?? []) ?? [];
}

/** The part of an observation that identifies this site's cluster. */
interface OwnCluster {
  readonly partner?: Partner;
  readonly recorded: { readonly clusterId?: HexId };
  readonly replacement?: { readonly wayBack?: { readonly clusterID: HexId } };
}

/**
 * Finds a pod of the other site that serves as a primary. A primary of another cluster counts even without a quorum,
 * because it needs nothing from this site to regain one.
 */
export function partnerPrimary({ partner, recorded, replacement }: OwnCluster): PartnerPod | undefined {
  const ownId = recorded.clusterId ?? replacement?.wayBack?.clusterID;
  const voters = partner?.pods.filter(
    ({ running }) => running?.isLearner === false && running.site?.role !== "Standby",
  );
  return (
    voters?.find(({ running }) => running?.healthy) ??
    voters?.find(({ running }) => ownId !== undefined && running?.clusterId !== ownId)
  );
}
