import type { Disk, DiskFile } from "../../../server/lib/ports/disk.ts";
import type { ObjectStore, StoredObject } from "./object-store.ts";

/** The size of one ranged read. With `RANGES_IN_FLIGHT` reads at a time, a download uses at most 32 MiB of memory. */
const RANGE_BYTES = 8 * 1024 * 1024;
const RANGES_IN_FLIGHT = 4;

/**
 * Downloads an object into a new file, several ranges at a time. If a connection drops, `store` retries the read of
 * that range.
 */
export async function download(
  store: ObjectStore,
  { key, size }: StoredObject,
  disk: Disk,
  path: string,
): Promise<DiskFile> {
  await disk.remove(path);
  const file = await disk.open(path, "create");
  try {
    const progress = { next: 0, hasFailed: false };
    const worker = async (): Promise<void> => {
      while (progress.next < size && !progress.hasFailed) {
        const position = progress.next;
        progress.next += RANGE_BYTES;
        const length = Math.min(RANGE_BYTES, size - position);
        await file.write([await store.read(key, position, length)], position);
      }
    };
    const workers = Array.from({ length: RANGES_IN_FLIGHT }, () =>
      worker().catch((error: unknown) => {
        progress.hasFailed = true;
        throw error;
      }),
    );
    for (const outcome of await Promise.allSettled(workers)) if (outcome.status === "rejected") throw outcome.reason;
    return file;
  } catch (error) {
    await file.close();
    throw error;
  }
}
