import { rowKey } from "../../../storage/backend/revision.ts";
import type { StoreRow } from "../../../storage/backend/store.ts";
import { must } from "../../../lib/base/assert.ts";
import type { Revision } from "../../../lib/base/ids.ts";
import { keyUnits, Pace } from "../../../lib/base/pace.ts";
import type { Slices } from "../../../lib/base/slices.ts";
import { KeyRangeMap } from "../../../state/mvcc/key-range-map.ts";
import { keyRange, type KeyRange } from "../../../state/mvcc/key-range.ts";
import type { KeyVersion } from "../../../state/mvcc/key-version.ts";
import type { TreeIndex } from "../../../state/mvcc/tree-index.ts";
import { hasSameFilters, type WatchTarget } from "../../../state/mvcc/watch-target.ts";

/** The number of keys that are examined in one time slice. */
const SLICE_KEYS = 1000;
/** The soft limits of one batch of rows. */
const BATCH_BYTES = 256 * 1024;
const BATCH_ROWS = 512;
/** The cost of a version, whose record must be looked up. A key in the index costs 1, and so does a row in a scan. */
const VERSION_COST = 3;

interface SearchLimits {
  readonly maxCost: number;
  readonly maxVersions: number;
}

/**
 * Returns the versions that these watchers have not seen, up to `lastRevision` and in order. It finds them in the key
 * index, so that no record of another key has to be read. Returns undefined if that exceeds the limits.
 */
export function* findVersions(
  index: TreeIndex,
  targets: readonly WatchTarget[],
  lastRevision: Revision,
  { maxCost, maxVersions }: SearchLimits = { maxCost: Infinity, maxVersions: Infinity },
): Slices<readonly KeyVersion[] | undefined> {
  const found: KeyVersion[] = [];
  const searched = new KeyRangeMap<WatchTarget[]>();
  const pace = new Pace();
  let cost = 0;
  for (const target of targets.toSorted((a, b) => a.minRevision - b.minRevision)) {
    const { key, rangeEnd, minRevision, noPut, noDelete } = target;
    if (minRevision > lastRevision) break;
    if (pace.shouldYield(keyUnits(key.length + rangeEnd.length))) yield;
    let range: KeyRange | undefined = keyRange(key, rangeEnd);
    const earlierTargets = searched.get(range) ?? searched.add(range, []);
    if (earlierTargets.some((earlier) => hasSameFilters(earlier, target))) continue;
    earlierTargets.push(target);
    while (range) {
      const costBefore = cost;
      range = index.scan(range, Math.min(SLICE_KEYS, maxCost - cost + 1), (history) => {
        const count = history.countAfter(minRevision - 1);
        cost += found.length + count > maxVersions ? Infinity : keyUnits(history.keyLength) + count * VERSION_COST;
        if (count === 0 || cost > maxCost) return;
        for (const version of history.versionsBetween(minRevision - 1, lastRevision))
          if (!(version.isTombstone ? noDelete : noPut)) found.push(version);
      });
      if (cost > maxCost) return undefined;
      if (pace.shouldYield((cost - costBefore) / VERSION_COST)) yield;
    }
  }
  // Ranges that overlap find the same version.
  return found
    .toSorted((a, b) => a.main - b.main || a.sub - b.sub)
    .filter(({ main, sub }, position, all) => main !== all[position - 1]?.main || sub !== all[position - 1]?.sub);
}

/** Yields the rows of these versions in batches. `read` returns the records of one batch. */
export async function* indexedRows(
  versions: readonly KeyVersion[],
  read: (batch: readonly KeyVersion[]) => Promise<readonly Uint8Array[]>,
): AsyncGenerator<readonly StoreRow[]> {
  let [from, bytes] = [0, 0];
  for (const [index, { rowBytes }] of versions.entries()) {
    bytes += rowBytes;
    if (bytes < BATCH_BYTES && index - from < BATCH_ROWS && index < versions.length - 1) continue;
    const batch = versions.slice(from, index + 1);
    yield (await read(batch)).map((record, position) => [rowKey(must(batch[position])), record]);
    [from, bytes] = [index + 1, 0];
  }
}
