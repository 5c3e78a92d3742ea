import type { PartnerStatus } from "../../../types/cluster-spec/partner-schema.ts";
import { must } from "../../../../server/base/assert.ts";
import type { EndReplacement } from "../step.ts";
import type { EtcdCluster } from "../../../types/cluster/etcd-cluster.ts";
import type { EtcdClusterStatus, Restoring } from "../../../types/cluster/etcd-cluster-status.ts";
import { clusterUidOfKey } from "../../../types/backup/backup-layout.ts";
import type { HexId } from "../../../types/hex-id.ts";
import { MAX_ANCESTORS, type Ancestor, type ParentCluster } from "../../../types/cluster/seeding-schema.ts";
import type { Replacement } from "./replacement.ts";
import { incarnationAfterRestore } from "../../../types/cluster/incarnation.ts";
import { timestamp } from "../../../types/condition.ts";

/** The snapshot that a replacement restores, and the cluster that it was taken from. */
export interface SnapshotSource {
  readonly fields: Pick<Restoring, "key" | "sha256">;
  readonly parent?: ParentCluster;
}

/** The request that begins a replacement, with its source. */
export interface RequestedSource {
  readonly cause: Replacement["cause"];
  readonly fields: Omit<Restoring, "startedAt">;
  readonly parent?: ParentCluster;
}

/**
 * Returns the status that begins a replacement, with a new incarnation. If another one is unfinished, its data has already
 * replaced the former data, so there is nothing to roll back to.
 */
export function begunStatus(
  { metadata, status }: EtcdCluster,
  volumes: readonly number[],
  { cause, fields, parent }: RequestedSource,
  nowMs: number,
): EtcdClusterStatus {
  const { clusterID, seed: _seed, life, restoring, ...rest } = status ?? {};
  const former = {
    ...(clusterID !== undefined && { formerClusterID: clusterID }),
    ...(life !== undefined && { formerLife: life }),
  };
  const source = fields.promotes === undefined ? "Snapshot" : "Volume";
  return {
    ...rest,
    life: incarnationAfterRestore(metadata.uid, fields.restoreUID),
    restoring: { ...fields, volumes, startedAt: timestamp(nowMs), ...(!restoring && former) },
    seeding: { cause, source, phase: "Stop", ...(parent && { parent }) },
  };
}

/** Returns the status that names the seed's volume and, for a recovery, the snapshot with the data. */
export function chosenStatus(
  status: EtcdClusterStatus,
  ordinal: number,
  source: SnapshotSource | undefined,
): EtcdClusterStatus {
  const { restoring, seeding } = status;
  return {
    ...status,
    restoring: { ...must(restoring), ...source?.fields, ordinal },
    ...(seeding && source?.parent && { seeding: { ...seeding, parent: source.parent } }),
  };
}

/**
 * Returns the status that commits a cluster's ID together with its descent. A site that has failed over is the primary, even
 * if its only member is lost before the next observation.
 */
export function committedStatus(status: EtcdClusterStatus, clusterID: HexId, nowMs: number): EtcdClusterStatus {
  const { seed, seeding, restoring, partner, lastFailover: _previous, ...rest } = status;
  const descent = { ...(seeding?.parent && { parent: seeding.parent }), ...ancestorsAfter(status, nowMs) };
  const lastFailover = failoverInDescent(status);
  return {
    ...rest,
    clusterID,
    ...(seed && { seed: { ...seed, started: true } }),
    ...(seeding && { lineage: { cause: seeding.cause, ...descent } }),
    ...(lastFailover && { lastFailover }),
    ...(restoring && { restoring, ...(seeding && { seeding }) }),
    ...(partner && { partner: restoring ? asPrimary(partner, seeding?.cause === "Failover") : partner }),
  };
}

/** After a failover, `lastSyncTime` is about this site's time as a standby. Its return shows that the partner has rejoined. */
function asPrimary(partner: PartnerStatus, isFailover: boolean): PartnerStatus {
  const { lastSyncTime: _time, lagRevisions: _lag, ...rest } = partner;
  return { ...(isFailover ? rest : partner), role: "Primary" };
}

/** Returns the ancestors of the new data. If it continues data of unknown origin, they stay unknown. */
function ancestorsAfter(
  { seeding, restoring, lineage }: EtcdClusterStatus,
  nowMs: number,
): { ancestors?: readonly Ancestor[] } {
  if (!lineage?.ancestors && (seeding?.cause === "Recovery" || seeding?.cause === "Failover")) return {};
  const id = seeding?.parent?.clusterID ?? clusterUidOfKey(restoring?.key);
  const parents = id === undefined ? [] : [{ id, until: timestamp(nowMs) }];
  return { ancestors: [...parents, ...(lineage?.ancestors ?? [])].slice(0, MAX_ANCESTORS) };
}

/** Returns the last failover that the new data descends from. A kept copy of its former cluster has another revision. */
function failoverInDescent({ seeding, restoring, lastFailover }: EtcdClusterStatus): EtcdClusterStatus["lastFailover"] {
  if (!seeding || seeding.cause === "Restore") return undefined;
  const { clusterID = restoring?.formerClusterID, revision } = seeding.parent ?? {};
  const isSameFailover = clusterID === lastFailover?.formerClusterID;
  if (clusterID === undefined || (seeding.cause !== "Failover" && !isSameFailover))
    return clusterID === restoring?.formerClusterID ? lastFailover : undefined;
  return {
    ...(isSameFailover && lastFailover),
    formerClusterID: clusterID,
    ...(revision !== undefined && { revision }),
  };
}

/** Returns the status with which the former cluster resumes. */
export function rolledBackStatus({
  restoring,
  seeding: _seeding,
  life,
  pendingAccess,
  ...rest
}: EtcdClusterStatus): EtcdClusterStatus {
  const { formerClusterID, formerLife } = must(restoring);
  return {
    ...rest,
    clusterID: must(formerClusterID),
    ...(formerLife !== undefined && { life: formerLife }),
    ...(pendingAccess && pendingAccess.life !== life && { pendingAccess }),
  };
}

/** Returns the status of a replacement that has ended, which says where the replaced data is. */
export function endedStatus(
  { restoring, seeding: _seeding, oldCopyUID: _oldCopy, replacedData: _earlier, ...rest }: EtcdClusterStatus,
  replaced: EndReplacement["replaced"],
  oldCopyUID: string | undefined,
): EtcdClusterStatus {
  return {
    ...rest,
    ...(replaced && { replacedData: { restoreUID: must(restoring).restoreUID, ...replaced } }),
    ...(oldCopyUID !== undefined && { oldCopyUID }),
  };
}
