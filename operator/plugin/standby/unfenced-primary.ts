import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import { followsPartner } from "../../types/cluster/partner-state.ts";
import { ANNOTATIONS } from "../../types/names.ts";
import { inBothSites, type Target } from "../status/next-command.ts";
import type { Problem } from "../status/problem.ts";

/** Checks whether a site has failed over, and has had no standby since. A failover removes `lastSyncTime`. */
export function awaitsRejoin(cluster: EtcdCluster): boolean {
  const { lastFailover, partner } = cluster.status ?? {};
  const isPrimary = cluster.spec.partner !== undefined && !followsPartner(cluster);
  return isPrimary && lastFailover !== undefined && partner?.lastSyncTime === undefined;
}

/**
 * Reports an old primary whose fence no command has recorded. The operator cannot tell a fenced site from one that is
 * cut off and still serves, because neither responds.
 */
export function unfencedPrimary(target: Target): readonly Problem[] {
  const { metadata, spec, status } = target.cluster;
  const isFenced = metadata.annotations?.[ANNOTATIONS.fenced] === status?.lastFailover?.formerClusterID;
  // A lag is known only if the partner's members have joined this cluster.
  if (!awaitsRejoin(target.cluster) || isFenced || status?.partner?.lagRevisions !== undefined) return [];
  return [
    {
      severity: "Degraded",
      reason: "OldPrimaryNotFenced",
      message: `${String(spec.partner?.name)} is not known to be fenced since the failover, so it may accept writes`,
      remedy: "Keep it isolated, and fence it as soon as its Kubernetes responds.",
      command: inBothSites(target, "failover"),
    },
  ];
}
