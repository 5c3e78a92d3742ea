import type { Revision } from "../../lib/base/ids.ts";
import type { Slices } from "../../lib/base/slices.ts";
import { compareRecords, type RecordId } from "../../storage/backend/revision.ts";
import type { KeyRange } from "./key-range.ts";
import type { KeyVersion } from "./key-version.ts";
import type { TreeIndex } from "./tree-index.ts";

/** The most versions that one search returns. */
export const LISTED_VERSIONS = 10_000;
/** The number of keys that are examined in one time slice. */
const SLICE_KEYS = 1000;

/** Returns the first `LISTED_VERSIONS` versions from a record on, in the order of their rows. It visits every key. */
export function* versionsFrom(index: TreeIndex, from: RecordId, lastRevision: Revision): Slices<readonly KeyVersion[]> {
  let versions: KeyVersion[] = [];
  let upTo = lastRevision;
  for (let range: KeyRange | undefined = { from: "", to: undefined, isSingle: false }; range;) {
    range = index.scan(range, SLICE_KEYS, (history) => {
      for (const version of history.versionsBetween(from.main - 1, upTo))
        if (compareRecords(version, from) >= 0) versions.push(version);
    });
    if (!range || versions.length >= 2 * LISTED_VERSIONS) {
      versions = versions.toSorted(compareRecords).slice(0, LISTED_VERSIONS);
      upTo = versions.at(-1)?.main ?? upTo;
    }
    yield;
  }
  return versions;
}
