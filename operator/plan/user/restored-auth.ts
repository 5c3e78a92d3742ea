import type { TlsMode } from "../../types/cluster-spec/tls-schema.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import { incarnationOf } from "../../types/cluster/incarnation.ts";
import { followsPartner } from "../../types/cluster/partner-state.ts";
import type { PendingAccess } from "../../types/cluster/pending-access.ts";
import type { Revocations } from "../../types/user/revocations.ts";

/**
 * Decides what has to be corrected in the data that a seed is about to start with. A failover needs no correction,
 * unless the plugin has read the old primary.
 */
export function accessToCorrect(cluster: EtcdCluster, revocations: Revocations | undefined): PendingAccess | undefined {
  const { seeding, auth, lastFailover } = cluster.status ?? {};
  const life = incarnationOf(cluster);
  if (followsPartner(cluster))
    return revocations && { life, keepsAuth: revocations.isAuthEnabled, removesUsers: false };
  // The EtcdUsers of a new cluster's users are elsewhere, or come later. So may those of a standby's kept copy.
  const removesUsers = seeding?.request !== undefined && (seeding.source !== "Volume" || !lastFailover);
  return { life, keepsAuth: auth?.enabled ?? revocations?.isAuthEnabled ?? false, removesUsers };
}

/** Decides whether restored data must have authentication on. Undefined leaves it as it is in the data. */
export function restoredAuth(
  { spec, status }: EtcdCluster,
  { keepsAuth }: Pick<PendingAccess, "keepsAuth">,
  tls: TlsMode,
): boolean | undefined {
  const desired = status?.authFromStandby === true ? undefined : spec.auth?.enabled;
  if (desired === false) return false;
  return keepsAuth || (desired === true && tls === "Required") ? true : undefined;
}
