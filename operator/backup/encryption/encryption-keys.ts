import { identityToRecipient } from "age-encryption";
import { awaitMounted } from "../mounts/await-mounted.ts";
import { JobError } from "../job/job-error.ts";
import type { JobDependencies } from "../job/job-dependencies.ts";
import { readMountedText } from "../mounts/mounted-text.ts";

/** The keys that encrypt and decrypt snapshots. */
export interface EncryptionKeys {
  /** The public key of the first identity. New snapshots are encrypted for it. */
  readonly recipient: string;
  /**
   * The private keys. Any of them can decrypt a snapshot, so a key can be rotated while backups that use the old key
   * still exist.
   */
  readonly identities: readonly string[];
  /** The public keys of all identities. */
  readonly recipients: readonly string[];
}

/** Reads a key file in the format of `age-keygen`, which has one identity per line and may have comments. */
export async function readEncryptionKeys(dependencies: JobDependencies, file: string): Promise<EncryptionKeys> {
  const text = await awaitMounted(dependencies, file, () => readMountedText(dependencies.disk, file));
  if (text === undefined) {
    const advice = "create the Secret named in the store's spec.encryption.keySecretRef, with the key key.txt";
    throw new JobError("ReferenceNotFound", `the backup encryption key is missing: ${advice}`);
  }
  const identities = text
    .split("\n")
    .map((line) => line.trim())
    .filter((line) => line !== "" && !line.startsWith("#"));
  try {
    // Validate every identity now, so that a mistyped one is not first discovered during a restore.
    const recipients = await Promise.all(identities.map((identity) => identityToRecipient(identity)));
    const [recipient] = recipients;
    if (recipient !== undefined) return { recipient, identities, recipients };
  } catch {
    // Discard the error, because its message may contain part of a key.
  }
  const advice = "set it to the output of age-keygen";
  throw new JobError("StoreInvalid", `key.txt in the store's encryption Secret is not a list of age keys: ${advice}`);
}
