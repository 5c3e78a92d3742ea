import type { JobErrorCode } from "./job-error-code.ts";
import type { Manifest } from "../backup/manifest.ts";
import type { RestoredMarker } from "../restore/restored-marker.ts";
import type { SnapshotSizes } from "../backup/snapshot-sizes.ts";

/**
 * The result that a Job writes to its termination message. The controller reads it from the pod's status, and so needs
 * no further permissions.
 */
export type JobResult =
  | ({
      readonly ok: true;
      readonly command: "backup-upload";
      readonly uri: string;
      readonly sourceRevision?: number;
    } & Manifest)
  | ({ readonly ok: true; readonly command: "backup-verify" } & VerifyResult)
  | { readonly ok: true; readonly command: "backup-delete"; readonly key: string }
  | ({ readonly ok: true; readonly command: "backup-find" } & FoundBackup)
  | ({ readonly ok: true; readonly command: "restore-fetch" } & RestoreResult)
  | ({ readonly ok: true; readonly command: "rehearse" } & RehearsalPassed)
  | { readonly ok: true; readonly command: "archive-verify"; readonly revision: number }
  | FailedResult;

/**
 * The result of a successful rehearsal (a test restore): the backup was restored, had the expected hash, and was served
 * by a member.
 */
export interface RehearsalPassed {
  readonly revision: number;
  readonly readyAt: string;
  readonly warning?: string;
}

/** The result of verifying that a stored snapshot is intact. */
export interface VerifyResult extends SnapshotSizes {
  readonly key: string;
  readonly sizeBytes: number;
  readonly sha256: string;
  readonly revision: number;
  readonly compactRevision: number;
  readonly hashKV: number;
  readonly raftTerm: number;
  /** The ID of the cluster that the snapshot was taken from. Set only if the snapshot has a manifest. */
  readonly clusterID?: string;
  readonly verifiedAt: string;
}

/** The newest backup of a cluster. */
export interface FoundBackup
  extends SnapshotSizes, Pick<Manifest, "key" | "sha256" | "revision" | "clusterID" | "clusterUID" | "completedAt"> {
  /** The last revision in the cluster's archive of changes. Set only if the archive continues after the backup. */
  readonly archivedRevision?: number;
  /** The number of backups that could not be read, and the reason why the newest of them could not be read. */
  readonly skipped?: { readonly count: number; readonly cause: string };
}

/**
 * The result of a restore Job. Two outcomes mean that there was nothing to restore: `NotSeed` if the pod is not the
 * cluster's first member, and `Owned` if a member already owns the volume.
 */
export type RestoreResult =
  { readonly outcome: "NotSeed" | "Owned" } | ({ readonly outcome: "Restored" } & RestoredMarker);

/** The cause of a Job's failure, and whether a retry can succeed without manual intervention. */
export interface FailedResult {
  readonly ok: false;
  readonly error: { readonly code: JobErrorCode; readonly message: string; readonly retryable: boolean };
}

/**
 * Parses the result in a container's termination message. Reads only the last line, because the message of a killed pod
 * may be its log. Returns undefined if the message contains no result.
 */
export function parseJobResult(message: string | undefined): JobResult | undefined {
  const lastLine = message?.trimEnd().split("\n").at(-1) ?? "";
  try {
    const value: unknown = JSON.parse(lastLine);
    return typeof value === "object" && value !== null && "ok" in value && typeof value.ok === "boolean"
      ? (value as JobResult)
      : undefined;
  } catch {
    return undefined;
  }
}
