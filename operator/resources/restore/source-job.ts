import type { EtcdBackupStore } from "../../types/store/etcd-backup-store.ts";
import type { EtcdRestore } from "../../types/restore/etcd-restore.ts";
import { FIELD_MANAGER, LABELS, sourceJobName } from "../../types/names.ts";
import { backupCommand, findCommand, type StoredSnapshot } from "../jobs/backup-commands.ts";
import { jobLimits } from "../jobs/job-limits.ts";
import type { Job, Labels } from "../kubernetes-objects.ts";
import { DATA_VOLUME } from "../storage/member-claim.ts";
import type { Platform } from "../platform.ts";
import { withPodMetadata } from "../pod/pod-metadata.ts";
import { snapshotAccess, storeAccess, storePodLabels, type StoreAccess } from "../jobs/store-access.ts";
import { jobResources, storeJobPod, type JobSettings } from "../jobs/store-job-pod.ts";
import { ownerReference } from "../owned-metadata.ts";

/**
 * The number of retries. With the backoff between them, the Job waits about an hour for a store that does not respond.
 */
const RETRIES = 13;
/** How long a finished Job is kept. Its result is recorded in the restore's status much earlier. */
const TTL_SECONDS = 3600;
/** A shorter TTL, because a finished pod blocks the deletion of the claims that it references. */
const TTL_WITH_CLAIM_SECONDS = 30;

/** A task that inspects the store before a restore begins. */
export type SourceTask =
  /** Finds the newest backup of a cluster. */
  | { readonly purpose: "find" }
  /** Checks that a snapshot exists and is intact, and that one node can use both the store and the target claim. */
  | ({ readonly purpose: "check"; readonly claimName?: string } & StoredSnapshot);

/** The inputs of a Job that inspects the source of a restore. */
export interface SourceJobInputs {
  readonly task: SourceTask;
  readonly store: EtcdBackupStore;
  /** The spec of the target cluster. The Job runs on the nodes that its members may run on. */
  readonly cluster: JobSettings;
}

/**
 * Builds the Job that inspects the store of a restore. The operator cannot do that itself, because only Jobs have the
 * store's credentials.
 */
export function sourceJob(restore: EtcdRestore, { task, store, cluster }: SourceJobInputs, platform: Platform): Job {
  const { name, namespace, uid } = restore.metadata;
  const { clusterName } = restore.spec;
  const { purpose } = task;
  const labels: Labels = {
    [LABELS.name]: "kvorum",
    [LABELS.instance]: clusterName,
    [LABELS.component]: purpose,
    [LABELS.managedBy]: FIELD_MANAGER,
    [LABELS.cluster]: clusterName,
    [LABELS.restore]: name,
  };
  const access = (purpose === "find" ? storeAccess : snapshotAccess)(store, "Read");
  const command = task.purpose === "find" ? findLatestCommand(restore, access) : verifyCommand(task, access);
  const pod = storeJobPod({ name: purpose, command, store, access, cluster, resources: jobResources(store) }, platform);
  const claimName = task.purpose === "check" ? task.claimName : undefined;
  const hasScratch = purpose === "check" && store.spec.jobs?.scratch !== undefined;
  // The scheduler honors the topology of every volume in a pod. The kubelet skips a volume that no container mounts.
  const targetVolumes = claimName === undefined ? [] : [{ name: DATA_VOLUME, persistentVolumeClaim: { claimName } }];
  return {
    apiVersion: "batch/v1",
    kind: "Job",
    metadata: {
      name: sourceJobName(name, uid, purpose),
      namespace,
      labels,
      ownerReferences: [ownerReference(restore)],
    },
    spec: {
      ...jobLimits(purpose),
      // Each failed pod keeps its scratch volume until the Job is deleted.
      ...(!hasScratch && { backoffLimit: RETRIES }),
      ttlSecondsAfterFinished: claimName === undefined && !hasScratch ? TTL_SECONDS : TTL_WITH_CLAIM_SECONDS,
      template: {
        metadata: withPodMetadata({ labels: { ...labels, ...storePodLabels(store) } }, cluster),
        spec: { ...pod, volumes: [...pod.volumes, ...targetVolumes] },
      },
    },
  };
}

function findLatestCommand({ metadata, spec }: EtcdRestore, access: StoreAccess): readonly string[] {
  const { latest } = spec.source;
  const cluster = {
    namespace: latest?.namespace ?? metadata.namespace,
    cluster: latest?.clusterName ?? spec.clusterName,
    ...(latest?.clusterUID !== undefined && { clusterUid: latest.clusterUID }),
  };
  return findCommand(cluster, access);
}

function verifyCommand({ key, sha256 }: StoredSnapshot, access: StoreAccess): readonly string[] {
  return backupCommand({ purpose: "verify", key, ...(sha256 !== undefined && { sha256 }) }, access);
}
