import type { Disk, DiskFile } from "../../../server/ports/disk.ts";
import { decrypterFor, encrypterFor, isWrongKey } from "./age-cipher.ts";
import type { EncryptionKeys } from "./encryption-keys.ts";
import { spool, writeChunks, type SpooledFile } from "../snapshot/spool.ts";

/** Bytes in memory on each side of the cipher, which goes in pieces of 64 KiB. */
const CHUNK_BYTES = 256 * 1024;

/** Puts a file's encrypted form in its place: in the format of the `age` tool, which opens it without us. */
export async function encryptInPlace(
  disk: Disk,
  file: DiskFile,
  { recipient }: Pick<EncryptionKeys, "recipient">,
): Promise<SpooledFile> {
  const encrypter = encrypterFor(recipient);
  const ciphertext = await encrypter.encrypt(ReadableStream.from(readChunks(file)));
  return replaceFile(disk, file, (tempPath) => spool(disk, tempPath, ciphertext));
}

/** Puts what is in an encrypted file in its place. Undefined if no key fits; rejects if the file is damaged. */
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
  return plaintext && (await replaceFile(disk, file, (tempPath) => writeChunks(disk, tempPath, plaintext))).file;
}

async function* readChunks(file: DiskFile): AsyncGenerator<Uint8Array> {
  const size = await file.size();
  for (let position = 0; position < size; position += CHUNK_BYTES) yield await file.read(position, CHUNK_BYTES);
}

/** The other file lies beside it until it is whole. */
async function replaceFile<T>(disk: Disk, { path }: DiskFile, write: (path: string) => Promise<T>): Promise<T> {
  const tempPath = `${path}.new`;
  try {
    const written = await write(tempPath);
    await disk.rename(tempPath, path);
    return written;
  } catch (error) {
    await disk.remove(tempPath);
    throw error;
  }
}
