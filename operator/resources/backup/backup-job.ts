import type { EtcdBackupStore } from "../../types/store/etcd-backup-store.ts";
import type { EtcdBackup } from "../../types/backup/etcd-backup.ts";
import type { EtcdClusterSpec } from "../../types/cluster/etcd-cluster-spec.ts";
import { backupJobName, FIELD_MANAGER, LABELS, type CertificatePurpose } from "../../types/names.ts";
import { backupCommand, DATA_FOLDER, type BackupTask } from "../jobs/backup-commands.ts";
import { CERTIFICATE_MOUNT, certificateVolume } from "../tls/certificate-volume.ts";
import { TLS_FOLDER } from "../tls/tls-mode.ts";
import { withExternal } from "../jobs/external-access.ts";
import { jobLimits } from "../jobs/job-limits.ts";
import type { Job, Labels } from "../kubernetes-objects.ts";
import { DATA_VOLUME } from "../storage/member-claim.ts";
import type { Platform } from "../platform.ts";
import { withPodMetadata } from "../pod/pod-metadata.ts";
import { snapshotAccess, storeAccess, storePodLabels, type StoreAccess } from "../jobs/store-access.ts";
import { jobResources, storeJobPod, type StorePodInputs } from "../jobs/store-job-pod.ts";
import { ownerReference } from "../owned-metadata.ts";

/** What a backup's Job works on. */
export interface BackupJobInputs {
  readonly backup: EtcdBackup;
  readonly store: EtcdBackupStore;
  readonly task: BackupTask;
  /** The cluster's spec as long as there is a cluster: its Jobs run where its members may run. */
  readonly cluster?: EtcdClusterSpec;
  /** Whether the Jobs' certificate is still to be made: a cluster that was paused under an earlier release gets none. */
  readonly lacksCertificate?: boolean;
}

/**
 * Tells Kubernetes to run one piece of work of a backup in a pod of its own, so that it outlives a restart of the
 * operator. It runs the operator's image, whatever the members run: its command is the operator's. Its pod speaks to
 * nobody but the member and the store, and works without the cluster's ServiceAccount, which may be gone by then.
 */
export function backupJob(inputs: BackupJobInputs, platform: Platform): Job {
  const { backup, task } = inputs;
  const { name, namespace } = backup.metadata;
  const labels: Labels = {
    [LABELS.name]: "kvorum",
    [LABELS.instance]: backup.spec.clusterRef.name,
    [LABELS.component]: "backup",
    [LABELS.managedBy]: FIELD_MANAGER,
    [LABELS.cluster]: backup.spec.clusterRef.name,
    [LABELS.backup]: name,
  };
  return {
    apiVersion: "batch/v1",
    kind: "Job",
    metadata: {
      name: backupJobName(name, task.purpose),
      namespace,
      labels,
      ownerReferences: [ownerReference(backup)],
    },
    spec: {
      ...jobLimits(task.purpose),
      template: {
        metadata: withPodMetadata({ labels: { ...labels, ...storePodLabels(inputs.store) } }, inputs.cluster),
        spec: storeJobPod({ ...podInputs(inputs), resources: jobResources(inputs.store) }, platform),
      },
    },
  };
}

function podInputs({ backup, store, task, cluster, lacksCertificate }: BackupJobInputs): StorePodInputs {
  const access =
    task.purpose === "delete"
      ? storeAccess(store, "Write")
      : snapshotAccess(store, task.purpose === "verify" ? "Read" : "Write");
  if (task.purpose === "upload" && task.claim !== undefined) {
    const command = backupCommand(task, access);
    return { name: task.purpose, command, access: withClaim(access, task.claim), ...(cluster && { cluster }) };
  }
  if (task.purpose === "upload" && backup.spec.external) {
    const external = withExternal(access, backup.spec.external);
    return { name: task.purpose, command: backupCommand(task, external), access: external };
  }
  const isSecure = task.purpose === "upload" && task.endpoint.startsWith("https:");
  return {
    name: task.purpose,
    command: [...backupCommand(task, access), ...(isSecure ? [`--tls-folder=${TLS_FOLDER}`] : [])],
    access: isSecure
      ? withCertificate(access, backup.spec.clusterRef.name, lacksCertificate === true ? "Operator" : "Backup")
      : access,
    ...(cluster && { cluster }),
  };
}

function withClaim(access: StoreAccess, claimName: string): StoreAccess {
  return {
    ...access,
    // The claim itself is not marked read-only: a file system whose node went down has a journal to replay when it is mounted.
    volumes: [...access.volumes, { name: DATA_VOLUME, persistentVolumeClaim: { claimName } }],
    volumeMounts: [...access.volumeMounts, { name: DATA_VOLUME, mountPath: DATA_FOLDER, readOnly: true }],
  };
}

/** Adds one of the cluster's certificates to what a pod mounts. */
export function withCertificate(access: StoreAccess, cluster: string, purpose: CertificatePurpose): StoreAccess {
  return {
    ...access,
    volumes: [...access.volumes, certificateVolume(cluster, purpose)],
    volumeMounts: [...access.volumeMounts, CERTIFICATE_MOUNT],
  };
}
