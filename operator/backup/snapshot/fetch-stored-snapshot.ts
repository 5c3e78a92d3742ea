import type { DiskFile } from "../../../server/lib/ports/disk.ts";
import { DiskError } from "../../../server/lib/ports/disk-error.ts";
import {
  checkContent,
  checkDigest,
  corruptSnapshotError,
  type CheckedSnapshot,
  type ExpectedSnapshot,
} from "./check-snapshot.ts";
import { download } from "../store/download.ts";
import { DAMAGE_CAVEAT, detectEncryption, shortRecipient } from "../encryption/detect-encryption.ts";
import { fileDigest } from "./file-digest.ts";
import { JobError } from "../job/job-error.ts";
import type { JobDependencies } from "../job/job-dependencies.ts";
import type { ObjectStore, StoredObject } from "../store/object-store.ts";
import { detectCompression } from "./detect-compression.ts";
import { decompressInPlace } from "./zstd-file.ts";

export interface FetchStoredOptions {
  readonly store: ObjectStore;
  readonly object: StoredObject;
  /** The path of the resulting snapshot, which is ready for a member to use. */
  readonly path: string;
  readonly expected: ExpectedSnapshot;
  /** The file with the store's encryption keys. It is read only if the snapshot is encrypted. */
  readonly keyFile: string | undefined;
  readonly dependencies: JobDependencies;
}

/** Advice for files that a user has encrypted manually in an unsupported way. */
const UNSUPPORTED_ENCRYPTION_ADVICE = {
  Armored: "is ASCII-armored, which is not supported: encrypt it with age without -a (--armor)",
  Passphrase: "is encrypted with a passphrase, which is not supported: encrypt it for the store's key with age -r",
} as const;

/** The features of an intact zstd file that the decoder refuses, by its error code. */
const UNSUPPORTED_ZSTD_FEATURES: Readonly<Record<string, string>> = {
  ZSTD_error_dictionary_wrong: "a dictionary",
  ZSTD_error_frameParameter_windowTooLarge: "a window above 2 GiB",
};

/**
 * Fetches a stored snapshot, decodes it if necessary, and checks it. It first checks the stored bytes, which needs no
 * key, and then their content. The caller must remove the file, even after a failure.
 */
export async function fetchStoredSnapshot(options: FetchStoredOptions): Promise<CheckedSnapshot> {
  const { path, expected, dependencies } = options;
  const { isEncrypted, ...stored } = await fetchDecoded(options);
  const file = await dependencies.disk.open(path, "read");
  try {
    dependencies.beginStep?.("Checking");
    const { verifiedCopy } = expected;
    const isEncoded = isEncrypted || stored.uncompressedBytes !== undefined;
    const isChecked = verifiedCopy && verifiedCopy.sha256 === (isEncoded ? await fileDigest(file) : stored.sha256);
    return { ...stored, summary: isChecked ? verifiedCopy.summary : await checkContent(file, expected) };
  } finally {
    await file.close();
  }
}

/**
 * Downloads a snapshot, checks its SHA-256, and decrypts and decompresses it if necessary. Unlike
 * `fetchStoredSnapshot`, it does not check the content. That is enough if the checksum comes from a manifest, because
 * the content was checked before the manifest was written.
 */
export async function fetchDecoded(options: FetchStoredOptions): Promise<StoredFile> {
  const { path, expected, dependencies } = options;
  const stored = await fetchDecrypted(options);
  const file = await dependencies.disk.open(path, "read");
  try {
    const compression = await detectCompression(file);
    if (compression === undefined) return stored;
    if (compression !== "zstd") throw unsupportedCompressionError(expected.name, compression);
    dependencies.beginStep?.("Decompressing", await file.size());
    return { ...stored, uncompressedBytes: await decompressInPlace(dependencies.disk, file) };
  } catch (error) {
    if (!(error instanceof Error) || error instanceof DiskError || error instanceof JobError) throw error;
    const feature = UNSUPPORTED_ZSTD_FEATURES[(error as NodeJS.ErrnoException).code ?? ""];
    if (feature !== undefined) throw unsupportedCompressionError(expected.name, feature);
    throw corruptSnapshotError(expected.name, `it cannot be decompressed (${error.message})`, error);
  } finally {
    await file.close();
  }
}

function unsupportedCompressionError(name: string, method: string): JobError {
  const advice = "decompress it, and store it as it is or compressed with zstd's defaults";
  return new JobError("Foreign", `${name} is compressed with ${method}, which is not supported: ${advice}`);
}

type StoredFile = Omit<CheckedSnapshot, "summary"> & { readonly isEncrypted: boolean };

async function fetchDecrypted(options: FetchStoredOptions): Promise<StoredFile> {
  const { store, object, path, expected, dependencies } = options;
  dependencies.beginStep?.("Downloading", object.size);
  const file = await download(store, object, dependencies.disk, path);
  try {
    dependencies.beginStep?.("Checking", object.size);
    const stored = await checkDigest(file, expected);
    const encryption = await detectEncryption(file);
    if (encryption === "Armored" || encryption === "Passphrase") {
      throw new JobError("Foreign", `${expected.name} ${UNSUPPORTED_ENCRYPTION_ADVICE[encryption]}`);
    }
    if (encryption) await (await decryptSnapshot(file, options)).close();
    return { ...stored, isEncrypted: encryption !== undefined };
  } finally {
    await file.close();
  }
}

async function decryptSnapshot(
  file: DiskFile,
  { expected, keyFile, dependencies }: FetchStoredOptions,
): Promise<DiskFile> {
  const recipientSuffix = expected.encryptedFor === undefined ? "" : ` for ${shortRecipient(expected.encryptedFor)}`;
  const message = `${expected.name} is encrypted${recipientSuffix}`;
  if (keyFile === undefined) {
    const advice = "set the store's spec.encryption.keySecretRef to the Secret that holds its key";
    throw new JobError("KeyNotFound", `${message}: ${advice}`);
  }
  // Load the encryption code on demand, because most snapshots are not encrypted.
  const [{ readEncryptionKeys }, { decryptInPlace }] = [
    await import("../encryption/encryption-keys.ts"),
    await import("../encryption/age-file.ts"),
  ];
  const keys = await readEncryptionKeys(dependencies, keyFile);
  try {
    dependencies.beginStep?.("Decrypting", await file.size());
    const decrypted = await decryptInPlace(dependencies.disk, file, keys);
    if (decrypted) return decrypted;
  } catch (error) {
    if (!(error instanceof Error) || error instanceof DiskError) throw error;
    throw corruptSnapshotError(expected.name, `it cannot be decrypted (${error.message})`, error);
  }
  const advice = "append its key to key.txt in the store's encryption Secret";
  // A matching checksum rules out damage.
  const caveat = expected.sha256 === undefined ? DAMAGE_CAVEAT : "";
  throw new JobError("KeyNotFound", `${message}, and none of the store's keys can decrypt it: ${advice}${caveat}`);
}
