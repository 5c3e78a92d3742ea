import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import { findCondition } from "../../types/condition.ts";

/** Returns the warning that goes with any advice to recover, if the cluster has a partner that it cannot see. */
export function unseenPartner({ metadata, spec, status }: EtcdCluster): string | undefined {
  const partner = spec.partner ?? status?.partner;
  const inSync = findCondition(status?.conditions, "StandbyInSync");
  if (!partner || (inSync && inSync.reason !== "PartnerUnreachable")) return undefined;
  return (
    `${metadata.name} cannot see whether ${partner.name} serves as a primary. ` +
    "Check that site, and fence it first: see docs/operator/failover.md."
  );
}
