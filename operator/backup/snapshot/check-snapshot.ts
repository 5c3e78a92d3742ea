import type { DiskFile } from "../../../server/ports/disk.ts";
import { BboltReader } from "../../../server/snapshot/bbolt-reader.ts";
import { hasTrailer, verifyTrailer } from "../../../server/snapshot/snapshot-file.ts";
import { SnapshotError } from "../../../server/snapshot/snapshot-error.ts";
import { fileDigest } from "./file-digest.ts";
import { JobError } from "../job/job-error.ts";
import { readSnapshotFacts, type SnapshotFacts } from "./snapshot-facts.ts";

/** What is known of a snapshot before it is looked at. */
export interface ExpectedSnapshot {
  /** For sentences: where it came from. */
  readonly name: string;
  readonly sha256?: string | undefined;
  /** The age recipient that a stored snapshot is encrypted for, as its manifest says. */
  readonly encryptedFor?: string | undefined;
  /** Those that are given must be found. */
  readonly facts?: Partial<SnapshotFacts> | undefined;
  /** An unencrypted copy whose content has been checked. A snapshot with the same SHA-256 need not be checked again. */
  readonly checked?: Pick<CheckedSnapshot, "sha256" | "facts">;
}

/** What was found. */
export interface CheckedSnapshot {
  /** Of the file as it is stored: encrypted, if it is. So is its size. */
  readonly sha256: string;
  readonly sizeBytes: number;
  readonly facts: SnapshotFacts;
}

/** Makes sure that a file has the bytes that were expected, whatever they mean. */
export async function checkDigest(file: DiskFile, expected: ExpectedSnapshot): Promise<Omit<CheckedSnapshot, "facts">> {
  const [sizeBytes, sha256] = [await file.size(), await fileDigest(file)];
  if (expected.sha256 === undefined || sha256 === expected.sha256) return { sizeBytes, sha256 };
  throw corruptSnapshotError(expected.name, `its SHA-256 is ${sha256}, expected ${expected.sha256}`);
}

/**
 * Checks that a file is a snapshot that a member can start from, and the expected one: the hash at its end, and every page and
 * row. Throws a JobError that says what is wrong and what to do.
 */
export async function checkContent(
  file: DiskFile,
  { name, facts: expectedFacts = {} }: ExpectedSnapshot,
): Promise<SnapshotFacts> {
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
    const facts = await readSnapshotFacts(file);
    for (const [fact, value] of Object.entries(expectedFacts)) {
      const actual = facts[fact as keyof SnapshotFacts];
      if (actual !== value)
        throw corruptSnapshotError(name, `its ${fact} is ${String(actual)}, expected ${String(value)}`);
    }
    return facts;
  } catch (error) {
    if (!(error instanceof SnapshotError)) throw error;
    throw corruptSnapshotError(name, error.message.replace(`snapshot ${error.file}: `, ""), error);
  }
}

/** What is to be said of a backup that is not what was stored. */
export function corruptSnapshotError(name: string, reason: string, cause?: Error): JobError {
  return new JobError("Damaged", `${name} is corrupt: ${reason}; use another backup`, { cause });
}
