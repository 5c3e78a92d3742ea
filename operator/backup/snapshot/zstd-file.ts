import { pipeline, type Transform } from "node:stream";
import { constants, createZstdCompress, createZstdDecompress } from "node:zlib";
import { replaceFile } from "../../../server/storage/disk/durable-file.ts";
import type { Disk, DiskFile } from "../../../server/lib/ports/disk.ts";
import { CHUNK_BYTES, readChunks } from "./read-chunks.ts";
import { spool, writeChunks, type SpooledFile } from "./spool.ts";

/** The largest window that `zstd --long` can use, 2 GiB. The decoder allocates only what a frame asks for. */
const MAX_WINDOW_LOG = 31;

/** Replaces a file with one zstd frame, which the `zstd` tool can check and decompress without Kvorum. */
export function compressInPlace(disk: Disk, file: DiskFile): Promise<SpooledFile> {
  const compressor = createZstdCompress({ chunkSize: CHUNK_BYTES, params: { [constants.ZSTD_c_checksumFlag]: 1 } });
  return replaceFile(disk, file.path, (tempPath) => spool(disk, tempPath, transformed(file, compressor)));
}

/** Replaces a compressed file with its content, and returns the new size. */
export async function decompressInPlace(disk: Disk, file: DiskFile): Promise<number> {
  const params = { [constants.ZSTD_d_windowLogMax]: MAX_WINDOW_LOG };
  const chunks = transformed(file, createZstdDecompress({ chunkSize: CHUNK_BYTES, params }));
  const written = await replaceFile(disk, file.path, (tempPath) => writeChunks(disk, tempPath, chunks));
  await written.file.close();
  return written.sizeBytes;
}

async function* transformed(file: DiskFile, transform: Transform): AsyncGenerator<Uint8Array> {
  // A failure destroys the transform, so the iteration throws it.
  yield* pipeline(readChunks(file), transform, () => undefined) as AsyncIterable<Uint8Array>;
}
