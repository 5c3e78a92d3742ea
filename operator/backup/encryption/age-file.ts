import { replaceFile } from "../../../server/storage/disk/durable-file.ts";
import type { Disk, DiskFile } from "../../../server/lib/ports/disk.ts";
import { decrypterFor, encrypterFor, isWrongKey } from "./age-cipher.ts";
import type { EncryptionKeys } from "./encryption-keys.ts";
import { spool, writeChunks, type SpooledFile } from "../snapshot/spool.ts";
import { readChunks } from "../snapshot/read-chunks.ts";

/**
 * Replaces a file with its encrypted version. The result is in the age format, so the `age` tool can decrypt it without
 * Kvorum.
 */
export async function encryptInPlace(
  disk: Disk,
  file: DiskFile,
  { recipient }: Pick<EncryptionKeys, "recipient">,
): Promise<SpooledFile> {
  const encrypter = encrypterFor(recipient);
  const ciphertext = await encrypter.encrypt(ReadableStream.from(readChunks(file)));
  return replaceFile(disk, file.path, (tempPath) => spool(disk, tempPath, ciphertext));
}

/**
 * Replaces an encrypted file with its plaintext. Returns undefined if no key matches, and rejects if the file is
 * corrupt.
 */
export async function decryptInPlace(
  disk: Disk,
  file: DiskFile,
  { identities }: Pick<EncryptionKeys, "identities">,
): Promise<DiskFile | undefined> {
  const decrypter = decrypterFor(identities);
  const plaintext = await decrypter.decrypt(ReadableStream.from(readChunks(file))).catch((error: unknown) => {
    if (isWrongKey(error)) return undefined;
    throw error;
  });
  return plaintext && (await replaceFile(disk, file.path, (tempPath) => writeChunks(disk, tempPath, plaintext))).file;
}
