import { pipeline, type Transform } from "node:stream";
import { constants, createZstdCompress, createZstdDecompress } from "node:zlib";
import type { Disk, DiskFile } from "../../../server/ports/disk.ts";
import { CHUNK_BYTES, readChunks, replaceFile } from "./replace-file.ts";
import { spool, writeChunks, type SpooledFile } from "./spool.ts";

/** The first bytes of a frame (RFC 8878, 3.1.1). A database starts with zeros. */
const ZSTD_MAGIC = Buffer.of(0x28, 0xb5, 0x2f, 0xfd);

/** Checks whether a file is compressed with zstd, by Kvorum or by another tool. */
export async function isCompressed(file: DiskFile): Promise<boolean> {
  return ZSTD_MAGIC.equals(await file.read(0, ZSTD_MAGIC.length));
}

/** Replaces a file with one zstd frame, which the `zstd` tool can check and decompress without Kvorum. */
export function compressInPlace(disk: Disk, file: DiskFile): Promise<SpooledFile> {
  const compressor = createZstdCompress({ chunkSize: CHUNK_BYTES, params: { [constants.ZSTD_c_checksumFlag]: 1 } });
  return replaceFile(disk, file, (tempPath) => spool(disk, tempPath, transformed(file, compressor)));
}

/** Replaces a compressed file with its content, and returns the new size. */
export async function decompressInPlace(disk: Disk, file: DiskFile): Promise<number> {
  const chunks = transformed(file, createZstdDecompress({ chunkSize: CHUNK_BYTES }));
  const written = await replaceFile(disk, file, (tempPath) => writeChunks(disk, tempPath, chunks));
  await written.file.close();
  return written.sizeBytes;
}

async function* transformed(file: DiskFile, transform: Transform): AsyncGenerator<Uint8Array> {
  // A failure destroys the transform, so the iteration throws it.
  yield* pipeline(readChunks(file), transform, () => undefined) as AsyncIterable<Uint8Array>;
}
