import { join } from "node:path";
import type { Damage } from "../../lib/ports/damage-error.ts";
import type { Disk } from "../../lib/ports/disk.ts";
import { DiskError } from "../../lib/ports/disk-error.ts";
import { fileMethods } from "../../lib/ports/file-methods.ts";
import { replaySegment } from "./replay.ts";
import { parseSegmentNames } from "./segment-name.ts";
import { decodeItem } from "./wal-contents.ts";
import { WalError } from "./wal-error.ts";

/** The bytes that are checked between two pauses. They may hold a thousand records. */
const WINDOW_BYTES = 64 * 1024;

export interface WalVerifyOptions {
  readonly disk: Disk;
  readonly folder: string;
  /** The sequence number of the first segment to read. */
  readonly from: number;
  /** Runs before each read. It may delay the read, or reject to end the verification. */
  readonly beforeRead: (sequence: number, bytes: number) => Promise<void>;
}

/** Verifies the segments of a WAL that is being written, and returns the first damage. */
export async function verifyWal(options: WalVerifyOptions): Promise<Damage | undefined> {
  const segments = parseSegmentNames(await options.disk.list(options.folder));
  let crc = 0;
  for (const segment of segments) {
    if (segment.sequence < options.from) continue;
    const context = { ...segment, crc, isLast: segment === segments.at(-1) };
    let result = await verifySegment(options, context);
    // A read may have met a write in progress. Damage is proven once a second read fails at the same offset.
    for (let offset: number | undefined; result instanceof WalError;) {
      if (result.offset === offset) return result.damage;
      ({ offset } = result);
      result = await verifySegment(options, context);
    }
    crc = result;
  }
  return undefined;
}

/** Returns the running CRC at the segment's end, or 0 if the log has released the segment. */
async function verifySegment(
  { disk, folder, beforeRead }: WalVerifyOptions,
  segment: { readonly file: string; readonly sequence: number; readonly crc: number; readonly isLast: boolean },
): Promise<number | WalError> {
  const file = await disk.open(join(folder, segment.file), "read").catch((error: unknown) => {
    if (!(error instanceof DiskError && error.code === "ENOENT")) throw error;
  });
  if (!file) return 0;
  const read = async (position: number, length: number): Promise<Uint8Array> => {
    await beforeRead(segment.sequence, length);
    return file.read(position, length);
  };
  try {
    const context = { ...segment, windowBytes: WINDOW_BYTES };
    const end = await replaySegment({ ...fileMethods(file), read }, context, decodeItem);
    return end.offset === 0 ? new WalError("the segment header is missing", file.path) : end.crc;
  } catch (error) {
    if (error instanceof WalError) return error;
    throw error;
  } finally {
    await file.close();
  }
}
