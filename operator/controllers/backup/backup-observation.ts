import { jobKind } from "../../kube/kinds.ts";
import { keyOf, keyText } from "../../kube/object-key.ts";
import type { DeletionObservation } from "../../plan/backup/backup-deletion.ts";
import { ARCHIVE_SOURCE, backupSource, type BackupSource } from "../../plan/backup/backup-source.ts";
import type { BackupObservation } from "../../plan/backup/backup-step.ts";
import type { JobOutcome } from "../../plan/backup/job-outcome.ts";
import { volumeSource, type MemberVolume } from "../../plan/backup/volume-source.ts";
import type { EtcdBackupStore } from "../../types/store/etcd-backup-store.ts";
import type { EtcdBackup } from "../../types/backup/etcd-backup.ts";
import { hasReplacedData } from "../../types/backup/replaced-data.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import { backupJobName, LABELS, ordinalOfPod, type BackupJobPurpose, FINALIZERS } from "../../types/names.ts";
import { BY_BACKUP, BY_CLUSTER_REF } from "./backup-indexes.ts";
import type { StoredJob } from "./backup-job-outcome.ts";
import { externalSource } from "./external-source.ts";
import { clusterObjects } from "../cluster/cluster-objects.ts";
import type { ControllerDependencies } from "../controller-dependencies.ts";
import { observeJob } from "../observe-job.ts";
import { isOwnerless } from "../own-object.ts";
import { spaceProblem, uploadSpace } from "../../plan/backup/job-space.ts";
import type { JobSpace } from "../../types/jobs/job-space.ts";
import { isKeptClaim } from "../../resources/storage/claim-record.ts";
import { replacementOf } from "../../types/cluster/seeding-schema.ts";

/**
 * The start timeout of a Job that backs up a member's volume. It is short because the cluster is down in the meantime,
 * but it exceeds the six minutes that Kubernetes needs to detach a volume from a lost node.
 */
const VOLUME_START_TIMEOUT_MS = 600_000;

type Caches = Pick<ControllerDependencies, "informers">;
type ObserverDependencies = Pick<ControllerDependencies, "client" | "informers" | "clock">;

/** Collects the state from which `backupStep` chooses the next step, mostly from the informer caches. */
export async function observeBackup(
  dependencies: ObserverDependencies,
  backup: EtcdBackup,
): Promise<BackupObservation> {
  const store = findBackupStore(dependencies, backup);
  return {
    nowMs: dependencies.clock.unixMs(),
    backup,
    source: await observeSource(dependencies, backup),
    hasStore: store !== undefined,
    hasScratch:
      findBackupJob(dependencies, backup, "upload")?.spec?.template.spec?.volumes?.some(
        ({ ephemeral }) => ephemeral,
      ) === true,
    spaceProblem:
      store && backup.status?.phase === "Pending"
        ? spaceProblem(store, uploadJobSpace(dependencies, backup, store))
        : undefined,
    isStoreOnVolume: store?.spec.persistentVolumeClaim !== undefined,
    upload: await observeBackupJob(dependencies, backup, "upload"),
  };
}

/** Returns the space of the Job that takes a backup. */
export function uploadJobSpace({ informers }: Caches, backup: EtcdBackup, store: EtcdBackupStore): JobSpace {
  const key = keyText({ namespace: backup.metadata.namespace, name: backup.spec.clusterRef.name });
  return uploadSpace(store, backup, informers.clusters.get(key), informers.backups.byIndex(BY_CLUSTER_REF, key));
}

async function observeSource(dependencies: ObserverDependencies, backup: EtcdBackup): Promise<BackupSource> {
  const { clusterRef, member, fromVolume, fromArchive, external } = backup.spec;
  if (external) return externalSource(dependencies, backup, external);
  if (fromArchive) return ARCHIVE_SOURCE;
  const { name } = clusterRef;
  const cluster = dependencies.informers.clusters.get(keyText({ namespace: backup.metadata.namespace, name }));
  if (fromVolume === true) return volumeSource(cluster, memberVolume(dependencies, cluster, backup));
  return backupSource(name, cluster, member);
}

function memberVolume({ informers }: Caches, cluster: EtcdCluster | undefined, backup: EtcdBackup): MemberVolume {
  const { member = "" } = backup.spec;
  if (!cluster) return { member, claim: undefined, hasPod: false };
  const { pods, claims } = clusterObjects(informers, cluster);
  const ordinal = ordinalOfPod(cluster.metadata.name, member);
  const { metadata } = claims.find((entry) => entry.ordinal === ordinal)?.claim ?? {};
  const isOwned = metadata?.labels?.[LABELS.clusterUid] === cluster.metadata.uid;
  // A rejoin also saves the volumes of an earlier EtcdCluster. A recovery must not, because it could continue from one.
  const mayBeRetained = hasReplacedData(backup) && !replacementOf(cluster.status);
  const claim = (isOwned || mayBeRetained) && metadata?.deletionTimestamp === undefined ? metadata?.name : undefined;
  const isKept = metadata !== undefined && isKeptClaim({ metadata });
  return { member, claim, mayBeRetained, hasPod: !isKept && pods.some((entry) => entry.ordinal === ordinal) };
}

/** Collects the state from which `deletionStep` chooses the next step for a backup that is being deleted. */
export async function observeDeletion(
  dependencies: ObserverDependencies,
  backup: EtcdBackup,
): Promise<DeletionObservation> {
  const uploadJobName = backupJobName(backup.metadata.name, "upload");
  return {
    nowMs: dependencies.clock.unixMs(),
    backup,
    hasStore: findBackupStore(dependencies, backup) !== undefined,
    isOrphaning: await isOrphaning(dependencies, backup),
    upload: await observeBackupJob(dependencies, backup, "upload"),
    isUploading: dependencies.informers.pods
      .byIndex(BY_BACKUP, keyOf(backup))
      .some(
        ({ metadata, status }) =>
          metadata.ownerReferences?.some(({ kind, name }) => kind === "Job" && name === uploadJobName) &&
          status?.phase !== "Succeeded" &&
          status?.phase !== "Failed",
      ),
    deletion: await observeBackupJob(dependencies, backup, "delete"),
  };
}

/**
 * Checks whether the backup is being deleted with `--cascade=orphan`. Kubernetes may have removed its orphan finalizer
 * already. In that case, the only evidence is an upload Job without an owner.
 */
async function isOrphaning(
  { client, informers }: ObserverDependencies,
  { metadata, spec }: EtcdBackup,
): Promise<boolean> {
  if (metadata.finalizers?.includes(FINALIZERS.orphan) === true) return true;
  const key = { namespace: metadata.namespace, name: backupJobName(metadata.name, "upload") };
  // Read the Job from the API server, because the cached Job may still have its owner reference.
  const job = informers.jobs.get(keyText(key)) && (await client.find(jobKind, key));
  return job !== undefined && isOwnerless(spec.clusterRef.name, job);
}

/** Returns the EtcdBackupStore that a backup refers to. */
export function findBackupStore({ informers }: Caches, { metadata, spec }: EtcdBackup): EtcdBackupStore | undefined {
  return informers.stores.get(keyText({ namespace: metadata.namespace, name: spec.storeRef.name }));
}

/**
 * Returns one of the backup's Jobs. It ignores a Job of an earlier backup with the same name, which is about to be
 * garbage-collected.
 */
export function findBackupJob(
  { informers }: Caches,
  backup: EtcdBackup,
  purpose: BackupJobPurpose,
): StoredJob | undefined {
  const { name, namespace } = backup.metadata;
  const job = informers.jobs.get(keyText({ namespace, name: backupJobName(name, purpose) }));
  return job && isJobOf(job, backup) ? job : undefined;
}

/** Checks whether a Job belongs to the given backup. */
export function isJobOf(job: StoredJob, { metadata: { uid } }: EtcdBackup): boolean {
  return job.metadata.ownerReferences?.some((owner) => owner.uid === uid) ?? false;
}

function observeBackupJob(
  dependencies: ObserverDependencies,
  backup: EtcdBackup,
  purpose: BackupJobPurpose,
): Promise<JobOutcome> {
  const pods = dependencies.informers.pods.byIndex(BY_BACKUP, keyOf(backup));
  const isOnVolume = purpose === "upload" && backup.spec.fromVolume === true;
  return observeJob(
    dependencies,
    findBackupJob(dependencies, backup, purpose),
    pods,
    isOnVolume ? VOLUME_START_TIMEOUT_MS : undefined,
  );
}
