import type { DiskFile } from "../../../server/lib/ports/disk.ts";

/** The first bytes of each format, in hex. A database starts with zeros. */
const SIGNATURES = [
  // A frame, or a skippable frame, with which pzstd begins (RFC 8878, 3.1.1 and 3.1.2).
  ["zstd", /^(?:28b52ffd|5.2a4d18)/],
  ["gzip", /^1f8b08/],
  ["bzip2", /^425a683[1-9]/],
  ["xz", /^fd377a58/],
] as const;
const SIGNATURE_BYTES = 4;

/** Returns the format in which Kvorum or another tool has compressed a file, or undefined if it recognizes none. */
export async function detectCompression(file: DiskFile): Promise<(typeof SIGNATURES)[number][0] | undefined> {
  const start = Buffer.from(await file.read(0, SIGNATURE_BYTES)).toString("hex");
  return SIGNATURES.find(([, signature]) => signature.test(start))?.[0];
}
