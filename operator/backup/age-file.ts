import type { Disk, DiskFile } from "../../server/ports/disk.ts";
import { decrypterFor, encrypterFor, isWrongKey } from "./age-cipher.ts";
import type { EncryptionKeys } from "./encryption-keys.ts";
import { spool, writePieces, type SpooledFile } from "./spool.ts";

/** Bytes in memory on each side of the cipher, which goes in pieces of 64 KiB. */
const PIECE_BYTES = 256 * 1024;

/** Puts a file's encrypted form in its place: in the format of the `age` tool, which opens it without us. */
export async function encryptInPlace(
  disk: Disk,
  file: DiskFile,
  { recipient }: Pick<EncryptionKeys, "recipient">,
): Promise<SpooledFile> {
  const encrypter = encrypterFor(recipient);
  const sealed = await encrypter.encrypt(ReadableStream.from(piecesOf(file)));
  return replace(disk, file, (fresh) => spool(disk, fresh, sealed));
}

/** Puts what is in an encrypted file in its place. Undefined if no key fits; rejects if the file is damaged. */
export async function decryptInPlace(
  disk: Disk,
  file: DiskFile,
  { identities }: Pick<EncryptionKeys, "identities">,
): Promise<DiskFile | undefined> {
  const decrypter = decrypterFor(identities);
  const opened = await decrypter.decrypt(ReadableStream.from(piecesOf(file))).catch((error: unknown) => {
    if (isWrongKey(error)) return undefined;
    throw error;
  });
  return opened && (await replace(disk, file, (fresh) => writePieces(disk, fresh, opened))).file;
}

async function* piecesOf(file: DiskFile): AsyncGenerator<Uint8Array> {
  const size = await file.size();
  for (let position = 0; position < size; position += PIECE_BYTES) yield await file.read(position, PIECE_BYTES);
}

/** The other file lies beside it until it is whole. */
async function replace<T>(disk: Disk, { path }: DiskFile, write: (path: string) => Promise<T>): Promise<T> {
  const fresh = `${path}.new`;
  try {
    const written = await write(fresh);
    await disk.rename(fresh, path);
    return written;
  } catch (error) {
    await disk.remove(fresh);
    throw error;
  }
}
