import { join } from "node:path";
import { fetchedSnapshotPath } from "../../types/backup/backup-layout.ts";
import type { Manifest } from "../../types/backup/manifest.ts";
import type { CheckedSnapshot, ExpectedSnapshot } from "../snapshot/check-snapshot.ts";
import { fetchStoredSnapshot } from "../snapshot/fetch-stored-snapshot.ts";
import { JobError } from "../job/job-error.ts";
import type { JobDependencies } from "../job/job-dependencies.ts";
import type { ObjectStore } from "../store/object-store.ts";
import { requireFreeSpace } from "../job/require-free-space.ts";
import { readStoredManifest } from "./stored-manifest.ts";

/** What a pod's disk must have beyond the snapshot itself. */
const RESERVED_BYTES = 16 * 1024 * 1024;

export interface VerifyBackupOptions {
  readonly store: ObjectStore;
  readonly key: string;
  /** What the bytes must be besides what the manifest says. */
  readonly sha256?: string | undefined;
  /** With the keys of the store's encryption. */
  readonly keyFile?: string | undefined;
  readonly workFolder: string;
  /** Where the snapshot stays under its key, decrypted; it does not stay if undefined. */
  readonly keepFolder?: string | undefined;
  readonly dependencies: JobDependencies;
}

/** What a stored snapshot was found to be; the manifest if there is one, as there is for every backup of ours. */
export interface VerifiedBackup extends CheckedSnapshot {
  readonly manifest: Manifest | undefined;
  readonly verifiedAt: Date;
}

/** Reads a stored snapshot back to its end and compares it with its manifest. Throws a JobError if it is not intact. */
export async function verifyBackup({
  store,
  key,
  sha256,
  keyFile,
  workFolder,
  keepFolder,
  dependencies,
}: VerifyBackupOptions): Promise<VerifiedBackup> {
  const manifest = await readStoredManifest(store, key);
  if (manifest && sha256 !== undefined && manifest.sha256 !== sha256)
    throw wrongBackupError(store, key, manifest, sha256);
  const path = keepFolder === undefined ? join(workFolder, "snapshot.db") : join(keepFolder, fetchedSnapshotPath(key));
  if (keepFolder !== undefined) await dependencies.disk.makeFolder(join(path, ".."));
  const expected = { sha256, ...(manifest && expectationsFromManifest(manifest)) };
  const checked = await readBack({
    store,
    key,
    keyFile,
    path,
    shouldKeepFile: keepFolder !== undefined,
    dependencies,
    expected,
  });
  return { ...checked, manifest, verifiedAt: dependencies.now() };
}

/** The manifest is not of the backup that was meant. */
export function wrongBackupError(
  { description }: ObjectStore,
  key: string,
  { sha256 }: Manifest,
  expectedSha256: string,
): JobError {
  const message = `${key} in ${description} is a different backup: its manifest has SHA-256 ${sha256}, expected ${expectedSha256}`;
  return new JobError("Foreign", `${message}; correct the key or the checksum`);
}

/** What a manifest says that the bytes must say, too. */
export function expectationsFromManifest(manifest: Manifest): Omit<ExpectedSnapshot, "name"> {
  const { sha256, encryptedFor, revision, compactRevision, hashKV, statusHash, raftTerm, raftIndex } = manifest;
  const facts = { revision, compactRevision, hashKv: hashKV, statusHash, raftTerm, raftIndex };
  return { sha256, encryptedFor, facts };
}

interface ReadBackOptions {
  readonly store: ObjectStore;
  readonly key: string;
  readonly keyFile: string | undefined;
  /** The file that it is read into, which is gone afterwards unless it is kept. */
  readonly path: string;
  readonly shouldKeepFile?: boolean;
  readonly dependencies: JobDependencies;
  readonly expected: Omit<ExpectedSnapshot, "name">;
}

/** Fetches a stored snapshot and checks it. */
export async function readBack(options: ReadBackOptions): Promise<CheckedSnapshot> {
  const { store, key, keyFile, path, shouldKeepFile = false, dependencies, expected } = options;
  const object = await store.head(key);
  if (!object) throw backupNotFoundError(store, key);
  // An encrypted one and what is in it lie side by side for a while.
  const copies = expected.encryptedFor === undefined ? 1 : 2;
  await requireFreeSpace(dependencies, join(path, ".."), copies * object.size + RESERVED_BYTES, `to read ${key} back`);
  dependencies.log(`reading ${key} back, ${String(object.size)} bytes`);
  try {
    const name = `${key} in ${store.description}`;
    return await fetchStoredSnapshot({ store, object, path, expected: { ...expected, name }, keyFile, dependencies });
  } finally {
    if (!shouldKeepFile) await dependencies.disk.remove(path);
  }
}

/** There is nothing under that key. */
export function backupNotFoundError({ description }: ObjectStore, key: string): JobError {
  return new JobError(
    "BackupNotFound",
    `${key} does not exist in ${description}; correct the key, or use another backup`,
  );
}
