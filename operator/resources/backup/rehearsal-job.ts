import { fetchedSnapshotPath } from "../../types/backup/backup-layout.ts";
import type { EtcdBackupSchedule } from "../../types/backup/etcd-backup-schedule.ts";
import type { EtcdBackupStore } from "../../types/store/etcd-backup-store.ts";
import type { EtcdBackup } from "../../types/backup/etcd-backup.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import {
  ANNOTATIONS,
  ARCHIVE_CONTAINER,
  FIELD_MANAGER,
  LABELS,
  REHEARSAL_COMPONENT,
  rehearsalJobName,
} from "../../types/names.ts";
import { DATA_FOLDER, FETCHED_FOLDER, OPERATOR_BINARY, timelineArguments } from "../jobs/backup-commands.ts";
import { jobLimits } from "../jobs/job-limits.ts";
import type { Container, Job, PodSpec, Resources } from "../kubernetes-objects.ts";
import { DATA_VOLUME } from "../storage/member-claim.ts";
import type { Platform } from "../platform.ts";
import { withPodMetadata } from "../pod/pod-metadata.ts";
import { restorePod } from "../restore/restore-job.ts";
import { serverArguments } from "../pod/server-arguments.ts";
import { snapshotAccess, storePodLabels } from "../jobs/store-access.ts";
import { jobResources } from "../jobs/store-job-pod.ts";
import { ownerReference } from "../owned-metadata.ts";
import { databaseBytes } from "../../types/backup/snapshot-sizes.ts";

const EPHEMERAL_STORAGE = "ephemeral-storage";
/**
 * The number of copies of the data on the disk: the fetched snapshot, the restore's copy of it, and the restored data.
 */
const SNAPSHOT_COPIES = 3;
/**
 * The number of copies if the rehearsal also rebuilds a snapshot from the archive of changes. The rebuild stores the
 * keys that have changed since the backup that it starts from.
 */
const SNAPSHOT_COPIES_WITH_ARCHIVE = 4;
/** The space for the WAL's first segments and for LevelDB's compactions. */
const RESERVED_MIB = 256;

/** The inputs of a rehearsal, which is a test restore of a completed backup in a throwaway Job. */
export interface RehearsalInputs {
  readonly schedule: EtcdBackupSchedule;
  readonly cluster: Pick<EtcdCluster, "metadata" | "spec" | "status">;
  readonly store: EtcdBackupStore;
  readonly backup: EtcdBackup;
  /** The newest revision that the archive in this store can restore. The rehearsal also rebuilds that revision. */
  readonly archive?: { readonly clusterId: string; readonly revision: number } | undefined;
}

/** Builds the Job of a rehearsal. No Service selects its pod, and its member listens only on the loopback interface. */
export function rehearsalJob(inputs: RehearsalInputs, platform: Platform): Job {
  const { schedule, cluster, store, backup } = inputs;
  const { name, namespace } = schedule.metadata;
  const labels = {
    [LABELS.name]: "kvorum",
    [LABELS.component]: REHEARSAL_COMPONENT,
    [LABELS.managedBy]: FIELD_MANAGER,
    [LABELS.cluster]: cluster.metadata.name,
    [LABELS.schedule]: name,
  };
  const annotations = { [ANNOTATIONS.rehearsalOf]: backup.metadata.name };
  return {
    apiVersion: "batch/v1",
    kind: "Job",
    metadata: {
      name: rehearsalJobName(name),
      namespace,
      labels,
      annotations,
      ownerReferences: [ownerReference(schedule)],
    },
    spec: {
      ...jobLimits(),
      // The operator repeats a rehearsal that did not pass.
      backoffLimit: 0,
      template: {
        metadata: withPodMetadata({ labels: { ...labels, ...storePodLabels(store) } }, cluster.spec),
        spec: rehearsalPod(inputs, platform),
      },
    },
  };
}

/** Returns the size of all copies of the data that a rehearsal holds at once. */
export function rehearsalBytes({ backup, archive }: RehearsalInputs): number {
  return (archive ? SNAPSHOT_COPIES_WITH_ARCHIVE : SNAPSHOT_COPIES) * databaseBytes(backup.status);
}

/** Builds the pod of a rehearsal, which is a restore pod with an emptyDir in place of the claim. */
function rehearsalPod(inputs: RehearsalInputs, platform: Platform): PodSpec {
  const { cluster, store, backup } = inputs;
  const { key = "", sha256 = "", hashKV = 0, revision = 0 } = backup.status ?? {};
  // A rehearsal mounts no member's volume, so the store's IDs apply.
  const podSecurityContext = store.spec.jobs?.podSecurityContext;
  const spec = { ...cluster.spec, ...(podSecurityContext && { podSecurityContext }) };
  const pod = restorePod({ metadata: cluster.metadata, spec }, { store, key, sha256 }, platform);
  const command = [
    OPERATOR_BINARY,
    "rehearse",
    `--store=file://${FETCHED_FOLDER}`,
    `--key=${fetchedSnapshotPath(key)}`,
    `--data-dir=${DATA_FOLDER}`,
    `--revision=${String(revision)}`,
    `--hash-kv=${String(hashKV)}`,
    "--",
    ...serverArguments(cluster.spec),
  ];
  const diskMib = Math.ceil(rehearsalBytes(inputs) / 2 ** 20) + RESERVED_MIB;
  const containers = pod.containers.map((container): Container => ({
    ...container,
    command,
    ...(!store.spec.jobs?.scratch && { resources: withEphemeralStorage(container.resources, diskMib) }),
  }));
  const volumes = pod.volumes.map((volume) =>
    volume.name === DATA_VOLUME ? { name: DATA_VOLUME, emptyDir: {} } : volume,
  );
  // The limit of an init container also applies to the pod's emptyDirs.
  const keepsLimit = store.spec.jobs?.scratch !== undefined || jobResources(store) !== undefined;
  const initContainers = (pod.initContainers ?? [])
    .map((fetch): Container => (keepsLimit ? fetch : { ...fetch, resources: withoutStorageLimit(fetch.resources) }))
    .flatMap((fetch) => [fetch, ...archiveCheckContainers(fetch, inputs)]);
  return { ...pod, initContainers, containers, volumes };
}

/**
 * Returns the init container that verifies the archive, if there is an archive. It is a copy of the fetch container,
 * because only that container has the store's credentials.
 */
function archiveCheckContainers(fetch: Container, { cluster, store, archive }: RehearsalInputs): readonly Container[] {
  if (!archive) return [];
  const target = [...timelineArguments(cluster, archive.clusterId), `--revision=${String(archive.revision)}`];
  const command = [OPERATOR_BINARY, "archive-verify", ...snapshotAccess(store, "Read").args, ...target];
  return [{ ...fetch, name: ARCHIVE_CONTAINER, command }];
}

/**
 * Adds a request for ephemeral storage. Without it, the Job could fill a node's disk and cause other pods to be
 * evicted. Also drops the members' ephemeral storage limit, which is sized for their logs.
 */
function withEphemeralStorage(resources: Resources | undefined, sizeMib: number): Resources {
  const requests = { ...resources?.requests, [EPHEMERAL_STORAGE]: `${String(sizeMib)}Mi` };
  return withoutStorageLimit({ ...resources, requests });
}

function withoutStorageLimit(resources: Resources | undefined): Resources {
  const { [EPHEMERAL_STORAGE]: _memberLimit, ...limits } = resources?.limits ?? {};
  const requests = resources?.requests;
  return { ...(requests && { requests }), ...(Object.keys(limits).length > 0 && { limits }) };
}
