import type { ValueFile } from "./file-table.ts";

/** The garbage that a store may hold, as a fraction of its live data. Less garbage costs more rewriting. */
const GARBAGE_SHARE = 1 / 2;
/** A file is cheap to collect if at most this fraction of it is live. */
const CHEAP_LIVE_SHARE = 1 / 4;
/** A collection frees at least this fraction of the garbage, so that one pass over the rows serves many files. */
export const MIN_COLLECTED_SHARE = 1 / 4;

/**
 * Returns the garbage that a collection should free now, or 0. A collection is due if the garbage exceeds its share or
 * the disk's free space, or if enough of it is in files that are cheap to collect.
 */
export function garbageToCollect(files: readonly ValueFile[], freeBytes: number, minGarbageBytes: number): number {
  let [live, garbage, cheapGarbage] = [0, 0, 0];
  for (const { liveBytes, sizeBytes } of files) {
    live += liveBytes;
    garbage += sizeBytes - liveBytes;
    if (liveBytes <= sizeBytes * CHEAP_LIVE_SHARE) cheapGarbage += sizeBytes - liveBytes;
  }
  const limit = Math.min(Math.max(live * GARBAGE_SHARE, minGarbageBytes), freeBytes);
  if (garbage > limit) return Math.max(garbage - limit, garbage * MIN_COLLECTED_SHARE);
  return cheapGarbage > minGarbageBytes ? cheapGarbage : 0;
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
    // Only a single file may need more than half of the space.
    if (copied + liveBytes > (chosen.size === 0 ? spaceBytes : spaceBytes / 2)) continue;
    chosen.add(number);
    freed += sizeBytes - liveBytes;
    copied += liveBytes;
  }
  return chosen;
}
