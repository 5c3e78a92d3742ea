import { createHash, type Hash } from "node:crypto";
import type { Disk, DiskFile } from "../../../server/lib/ports/disk.ts";

/** The size of the batches in which data is written. The incoming chunks have only about 32 KiB each. */
const WRITE_BYTES = 1024 * 1024;

/**
 * Writes (spools) a stream to a new file and computes its SHA-256. A snapshot is spooled before it is uploaded for
 * three reasons: a slow store does not keep the member busy, a part of the upload can be resent, and a corrupt snapshot
 * never reaches the store.
 */
export async function spool(
  disk: Disk,
  path: string,
  chunks: AsyncIterable<Uint8Array>,
  hash: Hash = createHash("sha256"),
): Promise<SpooledFile> {
  const written = await writeChunks(disk, path, chunks, hash);
  return { ...written, sha256: hash.digest("hex") };
}

/**
 * Writes a stream to a new file, and adds its bytes to `hash` if that is given. It keeps reading the stream while a
 * write is in progress.
 */
export async function writeChunks(
  disk: Disk,
  path: string,
  chunks: AsyncIterable<Uint8Array>,
  hash?: Hash,
): Promise<Omit<SpooledFile, "sha256">> {
  await disk.remove(path);
  const file = await disk.open(path, "create");
  let pendingWrite: Promise<unknown> = Promise.resolve();
  try {
    let [sizeBytes, bufferedBytes] = [0, 0];
    let buffered: Uint8Array[] = [];
    const flush = async (): Promise<void> => {
      await pendingWrite;
      pendingWrite = file.write(buffered, sizeBytes);
      // Avoid an unhandled rejection. The next `await pendingWrite` reports the failure.
      pendingWrite.catch(() => undefined);
      sizeBytes += bufferedBytes;
      [buffered, bufferedBytes] = [[], 0];
    };
    for await (const chunk of chunks) {
      hash?.update(chunk);
      buffered.push(chunk);
      bufferedBytes += chunk.length;
      if (bufferedBytes >= WRITE_BYTES) await flush();
    }
    await flush();
    await pendingWrite;
    return { file, sizeBytes };
  } catch (error) {
    await Promise.allSettled([pendingWrite]);
    await file.close();
    throw error;
  }
}

/** A file that has been written and is still open. The caller must close it. */
export interface SpooledFile {
  readonly file: DiskFile;
  readonly sizeBytes: number;
  readonly sha256: string;
}

/**
 * Spools a database in the format that a member sends: the database, followed by its SHA-256. One pass computes both
 * that hash and the hash of the whole file.
 */
export function spoolDatabase(disk: Disk, path: string, chunks: AsyncIterable<Uint8Array>): Promise<SpooledFile> {
  const hash = createHash("sha256");
  async function* withTrailer(): AsyncGenerator<Uint8Array> {
    // Copy each chunk, because the source reuses its memory.
    for await (const chunk of chunks) yield Buffer.from(chunk);
    yield hash.copy().digest();
  }
  return spool(disk, path, withTrailer(), hash);
}
