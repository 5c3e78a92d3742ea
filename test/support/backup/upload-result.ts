import type { StoredBackup } from "#/operator/plan/backup/backup-status.ts";

/** The fields that differ between uploads. */
type UploadFields = Pick<
  StoredBackup,
  | "key"
  | "clusterName"
  | "clusterUID"
  | "backupName"
  | "clusterID"
  | "memberID"
  | "endpoint"
  | "hashKV"
  | "startedAt"
  | "completedAt"
  | "verifiedAt"
>;

/** Builds the result that a Job reports for a successful upload. */
export function uploadResult(fields: UploadFields): StoredBackup {
  return {
    ok: true,
    command: "backup-upload",
    uri: `s3://backups/team/${fields.key}`,
    formatVersion: 1,
    namespace: "ns",
    revision: 900,
    compactRevision: -1,
    statusHash: 7,
    raftTerm: 4,
    raftIndex: 991,
    storageVersion: "3.6.0",
    etcdVersion: "3.6.0",
    serverVersion: "0.2.0",
    sizeBytes: 24_576,
    sha256: "ab".repeat(32),
    parts: 1,
    ...fields,
  };
}
