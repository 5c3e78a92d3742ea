import type { ControllerDependencies } from "../../controller-dependencies.ts";
import type { EtcdCluster } from "../../../types/cluster/etcd-cluster.ts";
import type { EtcdRestore } from "../../../types/restore/etcd-restore.ts";
import { MAX_REPLICAS } from "../../../types/cluster/etcd-cluster-spec.ts";
import type { MemberSnapshot } from "../../../plan/cluster/seeding/replacement.ts";
import { type SnapshotRequest, survivorBackup } from "../../../resources/backup/requested-backup.ts";
import { judgeSnapshot } from "../../../types/backup/snapshot-verdict.ts";
import { keyText } from "../../../kube/object-key.ts";
import { recoveryId } from "../../../resources/backup/recovery-id.ts";
import { replacementOf } from "../../../types/cluster/seeding-schema.ts";

type Caches = Pick<ControllerDependencies, "informers">;

/** Observes the backups that a request has taken of the data that it replaces. */
export function observeSnapshots(
  { informers }: Caches,
  cluster: EtcdCluster,
  request: SnapshotRequest | undefined,
): readonly MemberSnapshot[] {
  const { metadata, status } = cluster;
  const ordinals = Array.from({ length: MAX_REPLICAS }, (_, ordinal) => ordinal);
  const observe = (ordinal: number, fromVolume: boolean): readonly MemberSnapshot[] => {
    const desired = request && survivorBackup(cluster, request, ordinal, fromVolume);
    const backup = desired && informers.backups.get(keyText(desired.metadata));
    if (!backup || backup.metadata.deletionTimestamp !== undefined) return [];
    const {
      key,
      clusterID: clusterId,
      revision = 0,
      raftTerm = 0,
      raftIndex = 0,
      message = "it has not started",
    } = backup.status ?? {};
    // A backup that was still waiting for its member when the pods stopped has the new data.
    if (!fromVolume && replacementOf(status) && clusterId !== undefined && clusterId === status?.clusterID) return [];
    const isSource = key !== undefined && key === status?.seeding?.snapshot?.key;
    const snapshot = { name: backup.metadata.name, ordinal, fromVolume, revision, raftTerm, raftIndex, isSource };
    if (backup.spec.member !== desired.spec.member)
      return [{ ...snapshot, state: "Failed", message: "it is not a backup of that member" }];
    const state = judgeSnapshot(backup);
    const { name } = backup.spec.storeRef;
    if (state === "Pending" && !informers.stores.get(keyText({ namespace: metadata.namespace, name })))
      return [{ ...snapshot, state: "Failed", message: `EtcdBackupStore ${name} does not exist` }];
    return [{ ...snapshot, ...(clusterId !== undefined && { clusterId }), state, message }];
  };
  return [false, true].flatMap((fromVolume) => ordinals.flatMap((ordinal) => observe(ordinal, fromVolume)));
}

/** Identifies a restore in place, once it has found its snapshot. */
export function restoreSnapshotRequest({ metadata, spec, status }: EtcdRestore): SnapshotRequest | undefined {
  return status?.snapshot && { id: metadata.uid, storeRef: spec.replacedData?.storeRef ?? status.snapshot.storeRef };
}

/**
 * Identifies the current recovery. Its `id` includes the spec's generation, so that a request that is withdrawn
 * and then repeated does not resume the abandoned incarnation.
 */
export function recoverySnapshotRequest(
  cluster: EtcdCluster,
  recoveryID = recoveryId(cluster),
): SnapshotRequest | undefined {
  const storeRef = recoveryID === recoveryId(cluster) ? cluster.spec.recovery?.storeRef : undefined;
  if (recoveryID === undefined) return undefined;
  return { id: `recovery-${String(cluster.metadata.generation)}`, recoveryID, ...(storeRef && { storeRef }) };
}
