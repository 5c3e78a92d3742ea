import { join } from "node:path";
import { handedOverAs } from "../types/backup-layout.ts";
import type { Manifest } from "../types/manifest.ts";
import type { CheckedSnapshot, ExpectedSnapshot } from "./check-snapshot.ts";
import { fetchStored } from "./fetch-stored.ts";
import { JobError } from "./job-error.ts";
import type { JobWorld } from "./job-world.ts";
import type { ObjectStore } from "./object-store.ts";
import { requireRoom } from "./require-room.ts";
import { storedManifest } from "./stored-manifest.ts";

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
  readonly world: JobWorld;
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
  world,
}: VerifyBackupOptions): Promise<VerifiedBackup> {
  const manifest = await storedManifest(store, key);
  if (manifest && sha256 !== undefined && manifest.sha256 !== sha256) throw anotherBackup(store, key, manifest, sha256);
  const path = keepFolder === undefined ? join(workFolder, "snapshot.db") : join(keepFolder, handedOverAs(key));
  if (keepFolder !== undefined) await world.disk.makeFolder(join(path, ".."));
  const expected = { sha256, ...(manifest && expectationOf(manifest)) };
  const checked = await readBack({ store, key, keyFile, path, isKept: keepFolder !== undefined, world, expected });
  return { ...checked, manifest, verifiedAt: world.now() };
}

/** The manifest is not of the backup that was meant. */
export function anotherBackup(
  { description }: ObjectStore,
  key: string,
  { sha256 }: Manifest,
  wanted: string,
): JobError {
  const sentence = `${key} in ${description} is a different backup: its manifest has SHA-256 ${sha256}, expected ${wanted}`;
  return new JobError("Foreign", `${sentence}; correct the key or the checksum`);
}

/** What a manifest says that the bytes must say, too. */
export function expectationOf(manifest: Manifest): Omit<ExpectedSnapshot, "name"> {
  const { sha256, encryptedFor, revision, compactRevision, hashKV, statusHash, raftTerm, raftIndex } = manifest;
  const facts = { revision, compactRevision, hashKv: hashKV, statusHash, raftTerm, raftIndex };
  return { sha256, encryptedFor, facts };
}

interface ReadBack {
  readonly store: ObjectStore;
  readonly key: string;
  readonly keyFile: string | undefined;
  /** The file that it is read into, which is gone afterwards unless it is kept. */
  readonly path: string;
  readonly isKept?: boolean;
  readonly world: JobWorld;
  readonly expected: Omit<ExpectedSnapshot, "name">;
}

/** Fetches a stored snapshot and checks it. */
export async function readBack(options: ReadBack): Promise<CheckedSnapshot> {
  const { store, key, keyFile, path, isKept = false, world, expected } = options;
  const object = await store.head(key);
  if (!object) throw missing(store, key);
  // An encrypted one and what is in it lie side by side for a while.
  const copies = expected.encryptedFor === undefined ? 1 : 2;
  await requireRoom(world, join(path, ".."), copies * object.size + RESERVED_BYTES, `to read ${key} back`);
  world.log(`reading ${key} back, ${String(object.size)} bytes`);
  try {
    const name = `${key} in ${store.description}`;
    return await fetchStored({ store, object, path, expected: { ...expected, name }, keyFile, world });
  } finally {
    if (!isKept) await world.disk.remove(path);
  }
}

/** There is nothing under that key. */
export function missing({ description }: ObjectStore, key: string): JobError {
  return new JobError(
    "BackupNotFound",
    `${key} does not exist in ${description}; correct the key, or use another backup`,
  );
}
