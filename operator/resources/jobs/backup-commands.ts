import type { ArchiveTarget } from "../../types/backup/archive-schema.ts";
import { fetchedSnapshotPath } from "../../types/backup/backup-layout.ts";
import { incarnationOf } from "../../types/cluster/incarnation.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import { peerHostSuffix, podName, type BackupJobPurpose } from "../../types/names.ts";
import type { StoreAccess } from "./store-access.ts";

/** The program of the image that does the operator's work in pods. */
export const OPERATOR_BINARY = "/kvorum/dist/bin/kvorum-operator";

/** Where a member's volume is mounted. */
export const DATA_FOLDER = "/var/lib/kvorum";

/** Where a snapshot is handed to the container that makes data of it. */
export const FETCHED_FOLDER = "/var/lib/kvorum-fetched";

/** A snapshot in a store. */
export interface StoredSnapshot {
  readonly key: string;
  /** Checksum that its bytes must have, if it is known. */
  readonly sha256?: string;
}

/** What a Job of a backup is to do. */
export type BackupTask =
  /** Takes a snapshot from the member at that endpoint and stores it with its manifest. */
  | {
      readonly purpose: "upload";
      readonly key: string;
      readonly endpoint: string;
      readonly backup: string;
      readonly backupUid: string;
      readonly clusterUid: string;
      /** What the members have to say that they belong to: pods of a cluster that was made anew have the old names. */
      readonly clusterId: string;
      /** Whether the member is to be taken as it is: the others may be gone. */
      readonly isAlone?: boolean;
      /** The claim that is read instead of asking a member. */
      readonly claim?: string;
      /** The moment that is rebuilt from the archive instead. */
      readonly fromArchive?: ArchiveTarget;
    }
  /** Reads a stored snapshot to its end and compares it with its manifest. */
  | ({ readonly purpose: "verify" } & StoredSnapshot)
  /** Deletes a stored snapshot and its manifest; with `backupUid`, unless another EtcdBackup stored them. */
  | { readonly purpose: "delete"; readonly key: string; readonly backupUid?: string };

/** The command of a backup's Job. */
export function backupCommand(task: BackupTask, { args }: StoreAccess): readonly string[] {
  return [OPERATOR_BINARY, SUBCOMMANDS[task.purpose], ...args, `--key=${task.key}`, ...taskArguments(task)];
}

/** The command of the Job that looks for the newest backup of a cluster. */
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

/** The flags that name the archive of a cluster's data with this ID. */
export function timelineArguments({ metadata }: Pick<EtcdCluster, "metadata">, clusterId: string): readonly string[] {
  const { namespace, name, uid } = metadata;
  return [`--namespace=${namespace}`, `--cluster=${name}`, `--cluster-uid=${uid}`, `--cluster-id=${clusterId}`];
}

/** The command that fetches the snapshot of a restore and checks it: all that needs the store and its keys. */
export function fetchCommand(snapshot: StoredSnapshot, access: StoreAccess): readonly string[] {
  return [...backupCommand({ purpose: "verify", ...snapshot }, access), `--keep-folder=${FETCHED_FOLDER}`];
}

/**
 * The command that fills the volume of a cluster's first member with it. The members' release runs it, which may be an older
 * one: it knows no newer flags than these.
 */
export function restoreCommand(
  cluster: Pick<EtcdCluster, "metadata" | "status">,
  { key }: StoredSnapshot,
): readonly string[] {
  const { metadata, status } = cluster;
  const seed = podName(metadata.name, 0);
  return [
    OPERATOR_BINARY,
    "restore-fetch",
    `--store=file://${FETCHED_FOLDER}`,
    `--key=${fetchedSnapshotPath(key)}`,
    `--data-dir=${DATA_FOLDER}`,
    `--cluster-uid=${incarnationOf(cluster)}`,
    ...(status?.restoring ? ["--replace"] : []),
    // Earlier releases ran in the members' own pods and had to ask which one they were in.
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
        ...(task.isAlone ? ["--alone"] : []),
      ];
    case "verify":
      return task.sha256 === undefined ? [] : [`--sha256=${task.sha256}`];
    case "delete":
      return task.backupUid === undefined ? [] : [`--backup-uid=${task.backupUid}`];
  }
}

function sourceArgument({ endpoint, claim, fromArchive }: Extract<BackupTask, { readonly purpose: "upload" }>): string {
  // The kubelet would replace $(NAME) in a user's text.
  if (fromArchive) return `--from-archive=${JSON.stringify(fromArchive).replaceAll("$", "\\u0024")}`;
  return claim === undefined ? `--endpoint=${endpoint}` : `--data-dir=${DATA_FOLDER}`;
}
