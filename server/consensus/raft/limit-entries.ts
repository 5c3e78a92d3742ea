import { must } from "../../lib/base/assert.ts";
import { entrySize } from "../../lib/proto/raft-codec.ts";
import type { Entry } from "../../lib/proto/raft-message.ts";

/** Returns the longest prefix whose encoded size is at most `maxSize`, but at least one entry. */
export function limitEntries(entries: readonly Entry[], maxSize: number): readonly Entry[] {
  if (maxSize === Infinity || entries.length <= 1) return entries;
  let size = entrySize(must(entries[0]));
  for (let count = 1; count < entries.length; count++) {
    size += entrySize(must(entries[count]));
    if (size > maxSize) return entries.slice(0, count);
  }
  return entries;
}

/** Returns the total encoded size of the entries. */
export function entriesSize(entries: readonly Entry[]): number {
  let size = 0;
  for (const entry of entries) size += entrySize(entry);
  return size;
}
