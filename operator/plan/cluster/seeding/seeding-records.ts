import type { PartnerStatus } from "../../../types/cluster-spec/partner-schema.ts";
import { must } from "../../../../server/lib/base/assert.ts";
import type { EndReplacement } from "../step.ts";
import type { EtcdCluster } from "../../../types/cluster/etcd-cluster.ts";
import type { EtcdClusterStatus } from "../../../types/cluster/etcd-cluster-status.ts";
import { clusterUidOfKey } from "../../../types/backup/backup-layout.ts";
import type { HexId } from "../../../types/hex-id.ts";
import { MAX_ANCESTORS, type Ancestor, type ReplacementRecord } from "../../../types/cluster/seeding-schema.ts";
import { incarnationAfterRestore } from "../../../types/cluster/incarnation.ts";
import { timestamp } from "../../../types/condition.ts";

/** The fields of a new replacement that come from its request. */
export type RequestedFields = Omit<ReplacementRecord, "phase" | "wayBack">;

/** Returns the status that begins a replacement, with a new incarnation. After an unfinished one, there is no way back. */
export function begunStatus({ metadata, status }: EtcdCluster, fields: RequestedFields): EtcdClusterStatus {
  const { clusterID, life, ...rest } = status ?? {};
  const wayBack = clusterID !== undefined && { wayBack: { clusterID, ...(life !== undefined && { life }) } };
  return {
    ...rest,
    life: incarnationAfterRestore(metadata.uid, fields.request.id),
    seeding: { ...fields, phase: "Stop", ...wayBack },
  };
}

/**
 * Returns the status that commits a cluster's ID together with its descent. The outage that a recovery refers to ends
 * here. A site that has failed over is the primary, even if its only member is lost before the next observation.
 */
export function committedStatus(status: EtcdClusterStatus, clusterID: HexId, nowMs: number): EtcdClusterStatus {
  const { seeding, partner, lastFailover: _previous, quorumLostAt: _ended, ...rest } = status;
  if (!seeding) return { ...rest, clusterID, ...(partner && { partner }) };
  const { permit: _used, wayBack: _closed, ...record } = seeding;
  const { cause, parent, request } = record;
  const lastFailover = failoverInDescent(status);
  return {
    ...rest,
    clusterID,
    lineage: { cause, ...(parent && { parent }), ...ancestorsAfter(status, nowMs) },
    ...(lastFailover && { lastFailover }),
    ...(request && { seeding: record }),
    ...(partner && { partner: request ? asPrimary(partner, cause === "Failover") : partner }),
  };
}

/** After a failover, `lastSyncTime` is about this site's time as a standby. Its return shows that the partner has rejoined. */
function asPrimary(partner: PartnerStatus, isFailover: boolean): PartnerStatus {
  const { lastSyncTime: _time, lagRevisions: _lag, ...rest } = partner;
  return { ...(isFailover ? rest : partner), role: "Primary" };
}

/** Returns the ancestors of the new data. If it continues data of unknown origin, they stay unknown. */
function ancestorsAfter({ seeding, lineage }: EtcdClusterStatus, nowMs: number): { ancestors?: readonly Ancestor[] } {
  if (!lineage?.ancestors && (seeding?.cause === "Recovery" || seeding?.cause === "Failover")) return {};
  const id = seeding?.parent?.clusterID ?? clusterUidOfKey(seeding?.snapshot?.key);
  const parents = id === undefined ? [] : [{ id, until: timestamp(nowMs) }];
  return { ancestors: [...parents, ...(lineage?.ancestors ?? [])].slice(0, MAX_ANCESTORS) };
}

/** Returns the last failover that the new data descends from. A kept copy of its former cluster has another revision. */
function failoverInDescent({ seeding, lastFailover }: EtcdClusterStatus): EtcdClusterStatus["lastFailover"] {
  if (!seeding || seeding.cause === "Restore") return undefined;
  const { clusterID = seeding.wayBack?.clusterID, revision } = seeding.parent ?? {};
  const isSameFailover = clusterID === lastFailover?.formerClusterID;
  if (clusterID === undefined || (seeding.cause !== "Failover" && !isSameFailover))
    return clusterID === seeding.wayBack?.clusterID ? lastFailover : undefined;
  return {
    ...(isSameFailover && lastFailover),
    formerClusterID: clusterID,
    ...(revision !== undefined && { revision }),
  };
}

/** Returns the status with which the former cluster resumes. */
export function rolledBackStatus({ seeding, life, pendingAccess, ...rest }: EtcdClusterStatus): EtcdClusterStatus {
  return { ...rest, ...must(seeding?.wayBack), ...(pendingAccess && pendingAccess.life !== life && { pendingAccess }) };
}

/**
 * Returns the status of a replacement that has ended, which says where the replaced data is. The promotion of a kept copy
 * saves nothing, so the earlier record stays: its backup may have writes that the copy lacks.
 */
export function endedStatus(
  { seeding, oldCopyUID: _oldCopy, replacedData: earlier, ...rest }: EtcdClusterStatus,
  replaced: EndReplacement["replaced"],
): EtcdClusterStatus {
  const { request, oldCopyUID, cause, source } = must(seeding);
  const kept = cause === "Recovery" && source === "Volume" ? earlier : undefined;
  const replacedData = replaced ? { restoreUID: must(request).id, ...replaced } : kept;
  return { ...rest, ...(replacedData && { replacedData }), ...(oldCopyUID !== undefined && { oldCopyUID }) };
}
