import type { ValueFile } from "./file-table.ts";

/** The garbage that a store may hold, as a fraction of its live data. Less garbage costs more rewriting. */
const GARBAGE_SHARE = 1 / 2;

/** Returns the garbage above which a collection starts. It is never more than the disk's free space. */
export function garbageLimit(liveBytes: number, freeBytes: number, minGarbageBytes: number): number {
  return Math.min(Math.max(liveBytes * GARBAGE_SHARE, minGarbageBytes), freeBytes);
}

/**
 * Chooses the files whose collection frees `garbageBytes` with the least copying. It skips files whose live records do
 * not fit into `spaceBytes`, because a collection deletes its files only at its end.
 */
export function chooseFiles(files: readonly ValueFile[], garbageBytes: number, spaceBytes: number): Set<number> {
  const candidates = files
    .filter(({ liveBytes, sizeBytes }) => liveBytes < sizeBytes)
    .toSorted((a, b) => a.liveBytes / a.sizeBytes - b.liveBytes / b.sizeBytes);
  const chosen = new Set<number>();
  let [freed, copied] = [0, 0];
  for (const { number, liveBytes, sizeBytes } of candidates) {
    if (freed >= garbageBytes) break;
    // Further files leave half of the space to the writes that arrive during the collection.
    if (copied + liveBytes > (chosen.size === 0 ? spaceBytes : spaceBytes / 2)) continue;
    chosen.add(number);
    freed += sizeBytes - liveBytes;
    copied += liveBytes;
  }
  return chosen;
}
