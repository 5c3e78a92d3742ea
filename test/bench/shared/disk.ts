import { readdirSync, statfsSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Workload } from "./driver.ts";

const GIB = 1024 ** 3;
/** The estimated size of a stored row's key and framing. */
const ROW_OVERHEAD_BYTES = 256;
/** The assumed write rate of the two benchmark steps that overwrite keys. */
const WRITES_PER_SECOND = 10_000;
/** The estimated size of a member's preallocated files. */
export const FIXED_BYTES = GIB / 4;

/** Estimates the bytes that one store holds before its compaction. */
export function storeBytes({ keys, valueBytes, seconds }: Workload): number {
  return (keys + 2 * seconds * WRITES_PER_SECOND) * (valueBytes + ROW_OVERHEAD_BYTES);
}

/** Returns a backend quota that the workload does not reach. */
export function quotaBytes(workload: Workload): number {
  return Math.max(8 * GIB, 4 * storeBytes(workload));
}

/**
 * Throws unless there is enough free space for each member's store and log, and for the copy that one defragmentation
 * makes.
 */
export function requireFreeDisk(workload: Workload, members: number): void {
  const needed = (2 * members + 1) * storeBytes(workload) + members * FIXED_BYTES;
  const shortage = diskShortage(needed);
  if (shortage === undefined) return;
  throw new Error(`the run ${shortage}. Use fewer --keys${members > 1 ? ", --apart" : ""} or another TMPDIR`);
}

/** Returns the free space on the file system that holds the stores. */
export function freeBytes(): number {
  const { bavail, frsize } = statfsSync(tmpdir());
  return bavail * frsize;
}

/** Returns a message with the needed and the free space, or undefined if there is enough. */
export function diskShortage(neededBytes: number): string | undefined {
  const free = freeBytes();
  if (free >= neededBytes) return undefined;
  return `needs about ${(neededBytes / GIB).toFixed(1)} GiB of disk, but ${(free / GIB).toFixed(1)} GiB are free`;
}

/** Returns the disk space that a folder uses. Tolerates files that a running member deletes during the scan. */
export function usedBytes(folder: string): number {
  return readdirSync(folder, { recursive: true, encoding: "utf8" })
    .map((file) => statSync(join(folder, file), { throwIfNoEntry: false })?.blocks ?? 0)
    .reduce((sum, blocks) => sum + blocks * 512, 0);
}
