import { promisify } from "node:util";
import { gunzip } from "node:zlib";
import { plainBytes } from "../../lib/base/bytes.ts";
import { Semaphore } from "../../lib/scheduling/semaphore.ts";

/**
 * The maximum number of messages that are decompressed at a time, across all clients. A message may grow a
 * thousandfold, and zlib uses the same thread pool as the WAL.
 */
const MAX_CONCURRENT = 2;

const unzip = promisify(gunzip);
const slots = new Semaphore(MAX_CONCURRENT);

/** Decompresses a gzip message. If `signal` aborts before the work starts, drops the message and returns undefined. */
export async function decompress(
  message: Uint8Array,
  maxBytes: number,
  signal: AbortSignal,
): Promise<Uint8Array | undefined> {
  if (signal.aborted) return undefined;
  if (!slots.tryAcquire() && !(await slots.acquireUnlessAborted(signal))) return undefined;
  try {
    return plainBytes(await unzip(message, { maxOutputLength: maxBytes }));
  } finally {
    slots.release();
  }
}

/** Returns the decompressed length that a gzip message states in its last four bytes. The client may lie. */
export function declaredLength({ buffer, byteOffset, length }: Uint8Array): number {
  return length < 4 ? 0 : new DataView(buffer).getUint32(byteOffset + length - 4, true);
}
