import { createHash, type Hash } from "node:crypto";
import type { Disk, DiskFile } from "../../server/ports/disk.ts";

/** Pieces come in 32 KiB or so; they are written together. */
const WRITE_BYTES = 1024 * 1024;

/**
 * Writes a stream to a fresh file. A snapshot is spooled before it goes to the store: so the member is done with it
 * however slow the store is, a part can be sent twice, and nothing that is damaged ever gets there.
 */
export async function spool(
  disk: Disk,
  path: string,
  pieces: AsyncIterable<Uint8Array>,
  hash: Hash = createHash("sha256"),
): Promise<SpooledFile> {
  const written = await writePieces(disk, path, pieces, hash);
  return { ...written, sha256: hash.digest("hex") };
}

/** Writes a stream to a fresh file, and adds it to `hash` if there is one. The next pieces are produced during each write. */
export async function writePieces(
  disk: Disk,
  path: string,
  pieces: AsyncIterable<Uint8Array>,
  hash?: Hash,
): Promise<Omit<SpooledFile, "sha256">> {
  await disk.remove(path);
  const file = await disk.open(path, "create");
  let writing: Promise<unknown> = Promise.resolve();
  try {
    let [sizeBytes, waitingBytes] = [0, 0];
    let waiting: Uint8Array[] = [];
    const flush = async (): Promise<void> => {
      await writing;
      writing = file.write(waiting, sizeBytes);
      // The next await reports a failure.
      writing.catch(() => undefined);
      sizeBytes += waitingBytes;
      [waiting, waitingBytes] = [[], 0];
    };
    for await (const piece of pieces) {
      hash?.update(piece);
      waiting.push(piece);
      waitingBytes += piece.length;
      if (waitingBytes >= WRITE_BYTES) await flush();
    }
    await flush();
    await writing;
    return { file, sizeBytes };
  } catch (error) {
    await Promise.allSettled([writing]);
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
export function spoolDatabase(disk: Disk, path: string, pieces: AsyncIterable<Uint8Array>): Promise<SpooledFile> {
  const hash = createHash("sha256");
  async function* withTrailer(): AsyncGenerator<Uint8Array> {
    // The source reuses a piece's memory.
    for await (const piece of pieces) yield Buffer.from(piece);
    yield hash.copy().digest();
  }
  return spool(disk, path, withTrailer(), hash);
}
