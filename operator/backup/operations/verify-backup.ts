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

/** The free space that a pod's disk must have in addition to the snapshot itself. */
const RESERVED_BYTES = 16 * 1024 * 1024;

export interface VerifyBackupOptions {
  readonly store: ObjectStore;
  readonly key: string;
  /** The expected SHA-256, which is checked in addition to the manifest. */
  readonly sha256?: string | undefined;
  /** The file with the store's encryption keys. */
  readonly keyFile?: string | undefined;
  readonly workFolder: string;
  /** The folder in which to keep the decrypted snapshot, under its key. If undefined, the snapshot is not kept. */
  readonly keepFolder?: string | undefined;
  readonly dependencies: JobDependencies;
}

/**
 * The result of verifying a stored snapshot. `manifest` is undefined only for a snapshot without a manifest. Every
 * backup that Kvorum completes has a manifest.
 */
export interface VerifiedBackup extends CheckedSnapshot {
  readonly manifest: Manifest | undefined;
  readonly verifiedAt: Date;
}

/** Reads a stored snapshot in full and compares it with its manifest. Throws a JobError if it is not intact. */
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

/** Returns the error for a manifest that belongs to a different backup than the requested one. */
export function wrongBackupError(
  { description }: ObjectStore,
  key: string,
  { sha256 }: Manifest,
  expectedSha256: string,
): JobError {
  const message = `${key} in ${description} is a different backup: its manifest has SHA-256 ${sha256}, expected ${expectedSha256}`;
  return new JobError("Foreign", `${message}; correct the key or the checksum`);
}

/** Returns the values from a manifest that its snapshot must match. */
export function expectationsFromManifest(manifest: Manifest): Omit<ExpectedSnapshot, "name"> {
  const { sha256, encryptedFor, revision, compactRevision, hashKV, statusHash, raftTerm, raftIndex } = manifest;
  const summary = { revision, compactRevision, hashKv: hashKV, statusHash, raftTerm, raftIndex };
  return { sha256, encryptedFor, uncompressedBytes: manifest.uncompressedBytes, summary };
}

interface ReadBackOptions {
  readonly store: ObjectStore;
  readonly key: string;
  readonly keyFile: string | undefined;
  /** The file that the snapshot is downloaded to. It is removed afterward unless `shouldKeepFile` is set. */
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
  // While a file is decrypted or decompressed, the result is on disk beside it.
  const decodedBytes = expected.uncompressedBytes ?? (expected.encryptedFor === undefined ? 0 : object.size);
  await requireFreeSpace(
    dependencies,
    join(path, ".."),
    object.size + decodedBytes + RESERVED_BYTES,
    `to read ${key} back`,
  );
  dependencies.log(`reading ${key} back, ${String(object.size)} bytes`);
  try {
    const name = `${key} in ${store.description}`;
    return await fetchStoredSnapshot({ store, object, path, expected: { ...expected, name }, keyFile, dependencies });
  } finally {
    if (!shouldKeepFile) await dependencies.disk.remove(path);
  }
}

/** Returns the error for a key that does not exist in the store. */
export function backupNotFoundError({ description }: ObjectStore, key: string): JobError {
  return new JobError(
    "BackupNotFound",
    `${key} does not exist in ${description}; correct the key, or use another backup`,
  );
}
