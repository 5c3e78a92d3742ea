import type { ByteString } from "../../lib/base/byte-string.ts";
import type { Revision } from "../../lib/base/ids.ts";
import type { Slices } from "../../lib/base/slices.ts";
import type { HistoryIndex } from "./key-history.ts";
import type { KeyRange } from "./key-range.ts";

/** The number of keys that are examined in one time slice. */
const SLICE_KEYS = 1000;

/** Finds the key that a record belongs to, without reading the record. It visits the whole index if it has to. */
export function* keyOfRevision(index: HistoryIndex, main: Revision, sub: number): Slices<ByteString | undefined> {
  const found: ByteString[] = [];
  let range: KeyRange | undefined = { from: "", to: undefined, isSingle: false };
  while (range && found.length === 0) {
    range = index.scan(range, SLICE_KEYS, (history) => {
      const version = history.at(main);
      if (version?.main === main && version.sub === sub) found.push(history.key);
    });
    yield;
  }
  return found[0];
}
