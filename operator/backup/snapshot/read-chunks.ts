import type { DiskFile } from "../../../server/lib/ports/disk.ts";

/** The number of bytes held in memory on each side of a cipher or a compressor. */
export const CHUNK_BYTES = 256 * 1024;

/** Reads a whole file in chunks. */
export async function* readChunks(file: DiskFile): AsyncGenerator<Uint8Array> {
  const size = await file.size();
  for (let position = 0; position < size; position += CHUNK_BYTES) yield await file.read(position, CHUNK_BYTES);
}
