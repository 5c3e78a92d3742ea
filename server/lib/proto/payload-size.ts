import type { Entry } from "./raft-message.ts";

/** Returns the total size of the entries' data. Empty entries, such as a new leader's first, count as zero. */
export function payloadSize(entries: readonly Entry[]): number {
  let size = 0;
  for (const entry of entries) size += entry.data?.length ?? 0;
  return size;
}
