import type { JobErrorCode } from "./job-error-code.ts";
import type { Manifest } from "../backup/manifest.ts";
import type { RestoredMarker } from "../restore/restored-marker.ts";

/** What a Job says at its end, for the controller, which reads it from the pod's status and needs no other right. */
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

/** A backup that was restored, has the right hash, and was served by a member. */
export interface RehearsalPassed {
  readonly revision: number;
  readonly readyAt: string;
  readonly warning?: string;
}

/** A stored snapshot that is intact. */
export interface VerifyResult {
  readonly key: string;
  readonly sizeBytes: number;
  readonly sha256: string;
  readonly revision: number;
  readonly compactRevision: number;
  readonly hashKV: number;
  readonly raftTerm: number;
  /** Of the cluster that it was taken from; only a backup's manifest knows it. */
  readonly clusterID?: string;
  readonly verifiedAt: string;
}

/** The newest backup of a cluster. */
export interface FoundBackup extends Pick<
  Manifest,
  "key" | "sha256" | "revision" | "clusterID" | "clusterUID" | "completedAt"
> {
  /** UIDs of other clusters of that name that have backups in the store, too. */
  readonly others: readonly string[];
  /** Set if the archive continues after the backup: its last revision. */
  readonly archivedRevision?: number;
  /** The backups that could not be read, and the cause for the newest of them. */
  readonly skipped?: { readonly count: number; readonly cause: string };
}

/** `NotSeed` and `Owned`: there was nothing to do in this pod. */
export type RestoreResult =
  { readonly outcome: "NotSeed" | "Owned" } | ({ readonly outcome: "Restored" } & RestoredMarker);

/** Why a Job failed, and whether another try may help although nobody changes anything. */
export interface FailedResult {
  readonly ok: false;
  readonly error: { readonly code: JobErrorCode; readonly message: string; readonly retryable: boolean };
}

/**
 * The result in a container's last words: the last line, for with a pod that was killed they may be its log. Undefined if
 * it left none.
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
