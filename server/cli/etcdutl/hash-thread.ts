import { once } from "node:events";
import type { DiskFile } from "../../lib/ports/disk.ts";
import { hashFilePrefix } from "../../storage/snapshot/snapshot-file.ts";
import { startWorker } from "../../lib/threads/start-worker.ts";

export interface HashJob {
  readonly path: string;
  readonly bytes: number;
}

/**
 * Runs `hashFilePrefix` on a worker thread. If that thread fails, the caller's thread does the work. It then meets a
 * failure of the disk itself, and throws an error of the right class.
 */
export async function hashInThread(file: DiskFile, bytes: number): Promise<Uint8Array> {
  try {
    const worker = startWorker("hash-thread-worker", { workerData: { path: file.path, bytes } satisfies HashJob });
    const [hash] = (await once(worker, "message")) as [Uint8Array];
    return hash;
  } catch {
    return hashFilePrefix(file, bytes);
  }
}
