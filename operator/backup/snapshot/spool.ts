import { createHash, type Hash } from "node:crypto";
import type { Disk, DiskFile } from "../../../server/ports/disk.ts";

/** Pieces come in 32 KiB or so; they are written together. */
const WRITE_BYTES = 1024 * 1024;

/**
 * Writes a stream to a fresh file. A snapshot is spooled before it goes to the store: so the member is done with it
 * however slow the store is, a part can be sent twice, and nothing that is damaged ever gets there.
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

/** Writes a stream to a fresh file, and adds it to `hash` if there is one. The next pieces are produced during each write. */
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
      // The next await reports a failure.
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

/** A file that was written; whoever has it closes it. */
export interface SpooledFile {
  readonly file: DiskFile;
  readonly sizeBytes: number;
  readonly sha256: string;
}

/** Spools a database as a member sends it: followed by its SHA-256. One pass gives that hash and the file's. */
export function spoolDatabase(disk: Disk, path: string, chunks: AsyncIterable<Uint8Array>): Promise<SpooledFile> {
  const hash = createHash("sha256");
  async function* withTrailer(): AsyncGenerator<Uint8Array> {
    // The source reuses a piece's memory.
    for await (const chunk of chunks) yield Buffer.from(chunk);
    yield hash.copy().digest();
  }
  return spool(disk, path, withTrailer(), hash);
}
