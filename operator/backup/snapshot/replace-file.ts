import type { Disk, DiskFile } from "../../../server/ports/disk.ts";

/** The number of bytes held in memory on each side of a cipher or a compressor. */
export const CHUNK_BYTES = 256 * 1024;

/** Reads a whole file in chunks. */
export async function* readChunks(file: DiskFile): AsyncGenerator<Uint8Array> {
  const size = await file.size();
  for (let position = 0; position < size; position += CHUNK_BYTES) yield await file.read(position, CHUNK_BYTES);
}

/**
 * Writes the new content to a temporary file beside the original, and renames it over the original once it is complete.
 */
export async function replaceFile<T>(disk: Disk, { path }: DiskFile, write: (path: string) => Promise<T>): Promise<T> {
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
