import type { EtcdBackup } from "../../types/backup/etcd-backup.ts";
import { databaseBytes, type SnapshotSizes } from "../../types/backup/snapshot-sizes.ts";
import type { EtcdClusterTemplate } from "../../types/cluster/etcd-cluster-spec.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import type { JobSpace } from "../../types/jobs/job-space.ts";
import type { EtcdBackupStore } from "../../types/store/etcd-backup-store.ts";
import { sizeText } from "../cluster/space/member-space.ts";
import type { JobProblem } from "./job-outcome.ts";
import { quantityValue } from "../../types/schema/quantity.ts";

const GIBIBYTE = 2 ** 30;
/** Covers the file system's overhead, and the growth of a database since its size was recorded. */
const HEADROOM_FACTOR = 1.25;
/** Covers the free space that a Job requires beside its files, and the WAL of a rehearsal. */
const RESERVED_BYTES = GIBIBYTE / 2;
/** The size assumed for a database that the operator cannot observe. It is the maximum that etcd suggests. */
const ASSUMED_DATABASE_BYTES = 8 * GIBIBYTE;
/** A member's `dbSizeInUse` counts an empty database, and pages that its rows fill only to this share. */
const PAGE_FILL_SHARE = 3686 / 4096;
const EMPTY_DATABASE_BYTES = 5 * 4096;

/** A cluster, or the template of one that a restore will create. */
export interface SizedCluster {
  readonly spec: EtcdClusterTemplate;
  readonly status?: EtcdCluster["status"];
}

/** Returns the space of a backup's Job. `earlier` are the backups of the same cluster. */
export function uploadSpace(
  store: EtcdBackupStore,
  { spec }: EtcdBackup,
  cluster: SizedCluster | undefined,
  earlier: readonly EtcdBackup[],
): JobSpace {
  const { compression, encryption, jobs } = store.spec;
  // A volume's store is copied first. A rebuild holds a backup, the changes and the result.
  const copies = spec.fromArchive ? 3 : spec.fromVolume || encryption || compression === "Zstd" ? 2 : 1;
  const limits = [jobs?.resources];
  const members = (cluster?.status?.members ?? []).filter(
    ({ name, dbSizeBytes }) => name === (spec.member ?? name) && dbSizeBytes !== undefined,
  );
  const allocatedBytes = Math.max(0, ...members.map(({ dbSizeBytes = 0 }) => dbSizeBytes));
  if (spec.external || spec.fromArchive || !cluster) {
    const recorded = earlier.map(({ status }) => databaseBytes(status));
    return jobSpace(store, 0, copies * Math.max(ASSUMED_DATABASE_BYTES, allocatedBytes, ...recorded), limits);
  }
  if (members.length === 0) return jobSpace(store, 0, copies * largestDatabaseBytes(cluster), limits);
  const inUseBytes = Math.min(...members.map(({ dbSizeInUseBytes = 0 }) => dbSizeInUseBytes));
  const minCopies = encryption && compression !== "Zstd" ? 2 : 1;
  return jobSpace(store, minCopies * minSnapshotBytes(inUseBytes), copies * allocatedBytes, limits);
}

/** Returns the space of a Job that downloads a snapshot, to check it or to restore it into `target`. */
export function fetchSpace(
  store: EtcdBackupStore,
  purpose: "check" | "restore",
  { sizeBytes, uncompressedBytes }: SnapshotSizes,
  target: SizedCluster,
): JobSpace {
  const own = store.spec.jobs?.resources;
  // A check must fail wherever the restore would, so without a limit of its own it enforces the restore's.
  const hasOwnLimit = own?.limits?.["ephemeral-storage"] !== undefined;
  const limits = purpose === "check" && hasOwnLimit ? [own] : [own, target.spec.resources];
  if (sizeBytes === undefined) return jobSpace(store, 0, 2 * largestDatabaseBytes(target), limits);
  // A backup may be older than the store's encryption, so the minimum does not count a decrypted copy.
  const decodedBytes = uncompressedBytes ?? (store.spec.encryption ? sizeBytes : 0);
  return jobSpace(store, sizeBytes + (uncompressedBytes ?? 0), sizeBytes + decodedBytes, limits);
}

/** Returns the space of a rehearsal, which holds the snapshot twice, and `expectedBytes` with the restored data. */
export function rehearsalSpace(store: EtcdBackupStore, { status }: EtcdBackup, expectedBytes: number): JobSpace {
  return jobSpace(store, 2 * databaseBytes(status), expectedBytes, [store.spec.jobs?.resources]);
}

/** Returns the reason to refuse a Job that cannot fit its ephemeral storage or a scratch volume of a fixed size. */
export function spaceProblem(
  { metadata, spec }: EtcdBackupStore,
  { minBytes, volumeBytes, limitBytes }: JobSpace,
): JobProblem | undefined {
  const availableBytes = limitBytes ?? quantityValue(spec.jobs?.scratch?.size ?? "") ?? Infinity;
  if (minBytes <= availableBytes) return undefined;
  const [available, store] = [sizeText(availableBytes), `EtcdBackupStore ${metadata.name}`];
  const obstacle = spec.jobs?.scratch
    ? `spec.jobs.scratch.size of ${store} is ${available}: remove that field, or raise it`
    : `its ephemeral-storage limit is ${available}: set spec.jobs.scratch in ${store}, or raise the limit in its spec.jobs.resources`;
  const message = `the Job needs at least ${sizeText(minBytes)} of disk space, but ${obstacle} to ${sizeText(volumeBytes)}`;
  return { reason: "NoSpace", message };
}

/** The kubelet evicts a pod at the highest limit of its containers, if they run one after another. */
function jobSpace(
  { spec }: EtcdBackupStore,
  minBytes: number,
  expectedBytes: number,
  containers: readonly EtcdClusterTemplate["resources"][],
): JobSpace {
  const limits = containers.flatMap((resources) => quantityValue(resources?.limits?.["ephemeral-storage"] ?? "") ?? []);
  return {
    minBytes,
    volumeBytes: Math.ceil((HEADROOM_FACTOR * expectedBytes + RESERVED_BYTES) / GIBIBYTE) * GIBIBYTE,
    limitBytes: spec.jobs?.scratch || limits.length === 0 ? undefined : Math.max(...limits),
  };
}

/** Returns the size that a cluster's database can reach. The default quota is half of the volume. */
function largestDatabaseBytes({ spec, status }: SizedCluster): number {
  const volumeBytes = Math.max(quantityValue(spec.storage.size) ?? 0, quantityValue(status?.volumeSize ?? "") ?? 0);
  return Math.max(volumeBytes / 2, quantityValue(spec.server.quotaBackendBytes ?? "") ?? 0);
}

/** Returns the size of the rows alone. A snapshot of large values fills its pages, and is hardly larger. */
function minSnapshotBytes(inUseBytes: number): number {
  return Math.floor(Math.max(0, inUseBytes - EMPTY_DATABASE_BYTES) * PAGE_FILL_SHARE);
}
