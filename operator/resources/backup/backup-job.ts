import type { EtcdBackupStore } from "../../types/store/etcd-backup-store.ts";
import type { EtcdBackup } from "../../types/backup/etcd-backup.ts";
import type { EtcdClusterSpec } from "../../types/cluster/etcd-cluster-spec.ts";
import { backupJobName, FIELD_MANAGER, LABELS } from "../../types/names.ts";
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
import { nodeAffinityTo } from "../pod/placement.ts";

/** The inputs of a backup's Job. */
export interface BackupJobInputs {
  readonly backup: EtcdBackup;
  readonly store: EtcdBackupStore;
  readonly task: BackupTask;
  /** The cluster's spec, if the cluster still exists. The Job runs on the nodes that the members may run on. */
  readonly cluster?: EtcdClusterSpec;
  /** The node on which another pod has mounted the task's claim. A volume can usually be attached to one node only. */
  readonly node?: string | undefined;
}

/**
 * Builds the Job that runs one task of a backup in its own pod, so that the task survives a restart of the operator.
 * The Job runs the operator's image regardless of the members' image, because its command belongs to the operator. The
 * pod connects only to the member and the store. It does not use the ServiceAccount that the operator creates for the
 * cluster, which may already be deleted.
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
  const pod = storeJobPod(
    { ...podInputs(inputs), store: inputs.store, resources: jobResources(inputs.store) },
    platform,
  );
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
        spec: { ...pod, ...(inputs.node !== undefined && { affinity: nodeAffinityTo(inputs.node) }) },
      },
    },
  };
}

function podInputs({ backup, store, task, cluster }: BackupJobInputs): Omit<StorePodInputs, "store"> {
  const access = taskAccess(store, task);
  if (task.purpose === "upload" && task.claim !== undefined) {
    const command = backupCommand(task, access);
    return {
      name: task.purpose,
      command,
      access: withClaim(access, task.claim),
      mountsMemberVolume: true,
      ...(cluster && { cluster }),
    };
  }
  if (task.purpose === "upload" && backup.spec.external) {
    const external = withExternal(access, backup.spec.external);
    return { name: task.purpose, command: backupCommand(task, external), access: external };
  }
  const isSecure = task.purpose === "upload" && task.endpoint.startsWith("https:");
  return {
    name: task.purpose,
    command: [...backupCommand(task, access), ...(isSecure ? [`--tls-folder=${TLS_FOLDER}`] : [])],
    access: isSecure ? withCertificate(access, backup.spec.clusterRef.name) : access,
    ...(cluster && { cluster }),
  };
}

function taskAccess(store: EtcdBackupStore, { purpose }: BackupTask): StoreAccess {
  if (purpose === "delete") return storeAccess(store, "Write");
  if (purpose === "verify") return snapshotAccess(store, "Read");
  const access = snapshotAccess(store, "Write");
  return store.spec.compression === "Zstd" ? { ...access, args: [...access.args, "--compression=zstd"] } : access;
}

/** Adds a member's volume, which the pod only reads, to its volumes and mounts. */
function withClaim(access: StoreAccess, claimName: string): StoreAccess {
  return {
    ...access,
    // The claim itself is not marked read-only, because after a node failure the file system must replay its journal
    // when it is mounted.
    volumes: [...access.volumes, { name: DATA_VOLUME, persistentVolumeClaim: { claimName } }],
    volumeMounts: [...access.volumeMounts, { name: DATA_VOLUME, mountPath: DATA_FOLDER, readOnly: true }],
  };
}

/** Adds the cluster's certificate for backups to a pod's volumes and mounts. */
export function withCertificate(access: StoreAccess, cluster: string): StoreAccess {
  return {
    ...access,
    volumes: [...access.volumes, certificateVolume(cluster, "Backup")],
    volumeMounts: [...access.volumeMounts, CERTIFICATE_MOUNT],
  };
}
