import { identityToRecipient } from "age-encryption";
import { awaitMounted } from "../mounts/await-mounted.ts";
import { JobError } from "../job/job-error.ts";
import type { JobDependencies } from "../job/job-dependencies.ts";
import { readMountedText } from "../mounts/mounted-text.ts";

/** What snapshots are encrypted with and opened by. */
export interface EncryptionKeys {
  /** The public key of the first identity: new snapshots are encrypted for it. */
  readonly recipient: string;
  /** All of them open snapshots, so that a key can be changed while there are backups of the former one. */
  readonly identities: readonly string[];
  /** The public keys of all identities. */
  readonly recipients: readonly string[];
}

/** Reads the file that `age-keygen` writes: an identity a line, and comments. */
export async function encryptionKeys(dependencies: JobDependencies, file: string): Promise<EncryptionKeys> {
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
    // Each of them, so that one that is misspelt is not found out by a restore.
    const recipients = await Promise.all(identities.map((identity) => identityToRecipient(identity)));
    const [recipient] = recipients;
    if (recipient !== undefined) return { recipient, identities, recipients };
  } catch {
    // The reason may hold a part of a key.
  }
  const advice = "set it to the output of age-keygen";
  throw new JobError("StoreInvalid", `key.txt in the store's encryption Secret is not a list of age keys: ${advice}`);
}
