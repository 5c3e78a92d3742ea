import { decrypterFor, encrypterFor, isWrongKey } from "../encryption/age-cipher.ts";
import { readEncryptionKeys } from "../encryption/encryption-keys.ts";
import { DAMAGE_CAVEAT, hasAgeHeader } from "../encryption/detect-encryption.ts";
import { JobError } from "../job/job-error.ts";
import type { JobDependencies } from "../job/job-dependencies.ts";
import { bytesSource, type ObjectStore } from "../store/object-store.ts";
import { decodeSegment, type Segment } from "./segment-format.ts";
import type { StoredSegment } from "./segment-name.ts";
import { withUnreadableFileErrors } from "./unreadable-files.ts";

/** The store that holds the archive's segments (files of recorded changes), and the file with their encryption keys. */
export interface SegmentStore {
  readonly store: ObjectStore;
  readonly keyFile: string | undefined;
  readonly dependencies: JobDependencies;
}

/**
 * Stores an encoded segment, encrypted if the store has a key file, and returns its stored size. The encryption keys
 * are reread on each call, because they may be rotated.
 */
export async function putSegment(
  { store, keyFile, dependencies }: SegmentStore,
  key: string,
  bytes: Uint8Array,
): Promise<number> {
  let stored = bytes;
  if (keyFile !== undefined) {
    const encrypter = encrypterFor((await readEncryptionKeys(dependencies, keyFile)).recipient);
    stored = await encrypter.encrypt(bytes);
  }
  await store.put(key, bytesSource(stored));
  return stored.length;
}

/**
 * Fetches a segment, and checks that its header matches the revisions and the cluster ID in its object key. Throws an
 * UnreadableFilesError if the failure is specific to this segment.
 */
export function readSegment(segmentStore: SegmentStore, segment: StoredSegment): Promise<Segment> {
  return withUnreadableFileErrors(segment.key, () => fetchSegment(segmentStore, segment));
}

async function fetchSegment(segmentStore: SegmentStore, { key, size, first, last }: StoredSegment): Promise<Segment> {
  const stored = size === 0 ? new Uint8Array() : await segmentStore.store.read(key, 0, size);
  const isEncrypted = hasAgeHeader(stored);
  const segment = await decodeSegment(isEncrypted ? await decrypt(segmentStore, stored) : stored);
  const { header } = segment;
  if (header.first === first && header.last === last && key.includes(`/${header.clusterID}/`)) return segment;
  throw new JobError("Damaged", "its content does not match its name");
}

async function decrypt({ keyFile, dependencies }: SegmentStore, stored: Uint8Array): Promise<Uint8Array> {
  const advice = "add its key to key.txt in the Secret that the store's spec.encryption.keySecretRef names";
  const missingKeyMessage = `none of the store's keys can decrypt it: ${advice}`;
  if (keyFile === undefined) throw new JobError("KeyNotFound", missingKeyMessage);
  const decrypter = decrypterFor((await readEncryptionKeys(dependencies, keyFile)).identities);
  return decrypter.decrypt(stored).catch((error: unknown) => {
    if (isWrongKey(error)) throw new JobError("KeyNotFound", missingKeyMessage + DAMAGE_CAVEAT);
    const { message } = error as Error;
    throw new JobError("Damaged", `it cannot be decrypted (${message})`, { cause: error });
  });
}
