import { createHash } from "node:crypto";
import type { DiskFile } from "../../../server/lib/ports/disk.ts";

const CHUNK_BYTES = 1024 * 1024;

/** Returns the SHA-256 of a whole file in hex, as sha256sum prints it. */
export async function fileDigest(file: DiskFile): Promise<string> {
  const hash = createHash("sha256");
  const buffer = new Uint8Array(CHUNK_BYTES);
  const size = await file.size();
  for (let position = 0; position < size; position += CHUNK_BYTES) {
    hash.update(await file.read(position, Math.min(CHUNK_BYTES, size - position), buffer));
  }
  return hash.digest("hex");
}
