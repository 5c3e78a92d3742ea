import type { ArchiveTarget } from "../../types/backup/archive-schema.ts";
import { fetchedSnapshotPath } from "../../types/backup/backup-layout.ts";
import { incarnationOf } from "../../types/cluster/incarnation.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import type { Ancestor } from "../../types/cluster/seeding-schema.ts";
import { peerHostSuffix, podName, type BackupJobPurpose } from "../../types/names.ts";
import type { StoreAccess } from "./store-access.ts";
import { bumpsRevision, restoredOrdinal } from "../../types/restore/seed-snapshot.ts";
import { replacementOf } from "../../types/cluster/seeding-schema.ts";

/** The executable in the image that runs the operator's subcommands in pods. */
export const OPERATOR_BINARY = "/kvorum/dist/bin/kvorum-operator";

/** The mount path of a member's volume. */
export const DATA_FOLDER = "/var/lib/kvorum";

/** The folder in which a fetched snapshot is passed to the container that restores it. */
export const FETCHED_FOLDER = "/var/lib/kvorum-fetched";

/** A snapshot in a store. */
export interface StoredSnapshot {
  readonly key: string;
  /** The expected checksum of the snapshot, if it is known. */
  readonly sha256?: string;
}

/** The task of a backup's Job. */
export type BackupTask =
  /** Takes a snapshot from the member at that endpoint and stores it with its manifest. */
  | {
      readonly purpose: "upload";
      readonly key: string;
      readonly endpoint: string;
      readonly backup: string;
      readonly backupUid: string;
      readonly clusterUid: string;
      /**
       * The cluster ID that the members must report. The pods of a re-created cluster have the same names as the old
       * ones.
       */
      readonly clusterId: string;
      /** Whether to take the snapshot from the member even without a quorum, because the other members may be lost. */
      readonly allowWithoutQuorum?: boolean;
      /** Whether a restore, a recovery or a rejoin replaces this data. */
      readonly isReplacedData?: boolean;
      readonly ancestors?: readonly Ancestor[];
      /** The PersistentVolumeClaim to read instead of connecting to a member. */
      readonly claim?: string;
      /**
       * The time or revision to rebuild from the archive of the cluster's changes, instead of connecting to a member.
       */
      readonly fromArchive?: ArchiveTarget;
    }
  /** Reads a whole stored snapshot and compares it with its manifest. */
  | ({ readonly purpose: "verify" } & StoredSnapshot)
  /**
   * Deletes a stored snapshot and its manifest. If `backupUid` is set and a different EtcdBackup stored the files, they
   * are kept.
   */
  | { readonly purpose: "delete"; readonly key: string; readonly backupUid?: string };

/** Returns the command of a backup's Job. */
export function backupCommand(task: BackupTask, { args }: StoreAccess): readonly string[] {
  return [OPERATOR_BINARY, SUBCOMMANDS[task.purpose], ...args, `--key=${task.key}`, ...taskArguments(task)];
}

/** Returns the command of the Job that finds the newest backup of a cluster. */
export function findCommand(
  {
    namespace,
    cluster,
    clusterUid,
  }: { readonly namespace: string; readonly cluster: string; readonly clusterUid?: string },
  { args }: StoreAccess,
): readonly string[] {
  const uid = clusterUid === undefined ? [] : [`--cluster-uid=${clusterUid}`];
  return [OPERATOR_BINARY, "backup-find", ...args, `--namespace=${namespace}`, `--cluster=${cluster}`, ...uid];
}

/** Returns the flags that identify a timeline, which is the archived history of an EtcdCluster under one cluster ID. */
export function timelineArguments({ metadata }: Pick<EtcdCluster, "metadata">, clusterId: string): readonly string[] {
  const { namespace, name, uid } = metadata;
  return [`--namespace=${namespace}`, `--cluster=${name}`, `--cluster-uid=${uid}`, `--cluster-id=${clusterId}`];
}

/**
 * Returns the command that fetches and verifies the snapshot of a restore. This is the only step of the restore that
 * needs the store and its keys, so it also finds the highest revision that the store has of `clusters`.
 */
export function fetchCommand(
  snapshot: StoredSnapshot,
  access: StoreAccess,
  clusters: readonly string[] = [],
): readonly string[] {
  const revisions = clusters.length === 0 ? [] : [`--revisions-of=${jsonArgument(clusters)}`];
  return [
    ...backupCommand({ purpose: "verify", ...snapshot }, access),
    `--keep-folder=${FETCHED_FOLDER}`,
    ...revisions,
  ];
}

/**
 * Returns the command that restores the fetched snapshot to the volume of the seed, which is a cluster's first member.
 * The command runs in the members' image, which may be the last release's, so it must use only that release's flags.
 */
export function restoreCommand(
  cluster: Pick<EtcdCluster, "metadata" | "spec" | "status">,
  { key }: StoredSnapshot,
): readonly string[] {
  const { metadata, status } = cluster;
  const seed = podName(metadata.name, restoredOrdinal(cluster));
  return [
    OPERATOR_BINARY,
    "restore-fetch",
    `--store=file://${FETCHED_FOLDER}`,
    `--key=${fetchedSnapshotPath(key)}`,
    `--data-dir=${DATA_FOLDER}`,
    `--cluster-uid=${incarnationOf(cluster)}`,
    ...(replacementOf(status) ? ["--replace"] : bumpsRevision(cluster) ? ["--bump-revision"] : []),
    `--seed-pod=${seed}`,
    `--pod=${seed}`,
    `--peer-host-suffix=${peerHostSuffix(metadata)}`,
  ];
}

const SUBCOMMANDS = {
  upload: "backup-upload",
  verify: "backup-verify",
  delete: "backup-delete",
} as const satisfies Record<BackupJobPurpose, string>;

function taskArguments(task: BackupTask): readonly string[] {
  switch (task.purpose) {
    case "upload":
      return [
        sourceArgument(task),
        `--backup=${task.backup}`,
        `--backup-uid=${task.backupUid}`,
        `--cluster-uid=${task.clusterUid}`,
        `--cluster-id=${task.clusterId}`,
        ...(task.allowWithoutQuorum ? ["--alone"] : []),
        ...(task.isReplacedData ? ["--replaced-data"] : []),
        ...(task.ancestors ? [`--ancestors=${jsonArgument(task.ancestors)}`] : []),
      ];
    case "verify":
      return task.sha256 === undefined ? [] : [`--sha256=${task.sha256}`];
    case "delete":
      return task.backupUid === undefined ? [] : [`--backup-uid=${task.backupUid}`];
  }
}

function sourceArgument({ endpoint, claim, fromArchive }: Extract<BackupTask, { readonly purpose: "upload" }>): string {
  if (fromArchive) return `--from-archive=${jsonArgument(fromArchive)}`;
  return claim === undefined ? `--endpoint=${endpoint}` : `--data-dir=${DATA_FOLDER}`;
}

/** Escapes `$`, because the kubelet would expand $(NAME) in a user's text. */
function jsonArgument(value: object): string {
  return JSON.stringify(value).replaceAll("$", "\\u0024");
}
