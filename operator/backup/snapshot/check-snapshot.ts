import type { DiskFile } from "../../../server/lib/ports/disk.ts";
import { BboltReader } from "../../../server/storage/snapshot/bbolt-reader.ts";
import { hasTrailer, verifyTrailer } from "../../../server/storage/snapshot/snapshot-file.ts";
import { SnapshotError } from "../../../server/storage/snapshot/snapshot-error.ts";
import { fileDigest } from "./file-digest.ts";
import { JobError } from "../job/job-error.ts";
import { readSnapshotSummary, type SnapshotSummary } from "./snapshot-summary.ts";

/** The expectations that a snapshot is checked against. */
export interface ExpectedSnapshot {
  /** A description of the snapshot's origin, for error messages. */
  readonly name: string;
  readonly sha256?: string | undefined;
  /** The age recipient that a stored snapshot is encrypted for, according to its manifest. */
  readonly encryptedFor?: string | undefined;
  /** The size of a compressed snapshot's content, according to its manifest. */
  readonly uncompressedBytes?: number | undefined;
  /** The expected revisions, hashes and versions. Each value that is set must match the snapshot's. */
  readonly summary?: Partial<SnapshotSummary> | undefined;
  /** An unencrypted copy whose content has been checked. A snapshot with the same SHA-256 need not be checked again. */
  readonly verifiedCopy?: Pick<CheckedSnapshot, "sha256" | "summary">;
}

/** The result of checking a snapshot. */
export interface CheckedSnapshot {
  /** The SHA-256 of the file as it is stored. For an encrypted file, this and `sizeBytes` describe the ciphertext. */
  readonly sha256: string;
  readonly sizeBytes: number;
  /** Set only if the stored file is compressed. */
  readonly uncompressedBytes?: number;
  readonly summary: SnapshotSummary;
}

/** Checks that a file has the expected SHA-256, without interpreting its content. */
export async function checkDigest(
  file: DiskFile,
  expected: ExpectedSnapshot,
): Promise<Omit<CheckedSnapshot, "summary">> {
  const [sizeBytes, sha256] = [await file.size(), await fileDigest(file)];
  if (expected.sha256 === undefined || sha256 === expected.sha256) return { sizeBytes, sha256 };
  throw corruptSnapshotError(expected.name, `its SHA-256 is ${sha256}, expected ${expected.sha256}`);
}

/**
 * Checks that a file is the expected snapshot, and that a member can start from it. It verifies the trailing hash and
 * every page and row. Throws a JobError that names the problem and the remedy.
 */
export async function checkContent(
  file: DiskFile,
  { name, summary: expectedSummary = {} }: ExpectedSnapshot,
): Promise<SnapshotSummary> {
  const sizeBytes = await file.size();
  if (!(await BboltReader.isDatabase(file))) {
    throw new JobError("Foreign", `${name} is not an etcd or Kvorum snapshot; correct the key`);
  }
  if (!hasTrailer(sizeBytes)) {
    const advice = 'either it is truncated or it was not created by "etcdctl snapshot save", so it cannot be verified';
    throw corruptSnapshotError(name, `it has ${String(sizeBytes)} bytes and no trailing hash; ${advice}`);
  }
  try {
    await verifyTrailer(file);
    const summary = await readSnapshotSummary(file);
    for (const [field, value] of Object.entries(expectedSummary)) {
      const actual = summary[field as keyof SnapshotSummary];
      if (actual !== value)
        throw corruptSnapshotError(name, `its ${field} is ${String(actual)}, expected ${String(value)}`);
    }
    return summary;
  } catch (error) {
    if (!(error instanceof SnapshotError)) throw error;
    throw corruptSnapshotError(name, error.reason, error);
  }
}

/** Returns the error for a corrupt backup. */
export function corruptSnapshotError(name: string, reason: string, cause?: Error): JobError {
  return new JobError("Damaged", `${name} is corrupt: ${reason}; use another backup`, { cause });
}
