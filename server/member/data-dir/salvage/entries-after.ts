import type { Index, Term } from "../../../lib/base/ids.ts";
import type { Disk } from "../../../lib/ports/disk.ts";
import type { Entry } from "../../../lib/proto/raft-message.ts";
import { readLogTail } from "../../../storage/wal/log-tail.ts";
import { WalError } from "../../../storage/wal/wal-error.ts";

/** The last entry that a store has applied. */
export interface StorePosition {
  readonly index: Index;
  readonly term: Term;
  /** Whether the store is a snapshot that the WAL may not have recorded yet. */
  readonly isFreshSnapshot: boolean;
}

/**
 * Returns all entries that follow a store's position. Unlike a start, it needs no snapshot marker and no segment before
 * that position. Throws a WalError unless the WAL shows that no entry is missing.
 */
export async function entriesAfter(disk: Disk, folder: string, position: StorePosition): Promise<readonly Entry[]> {
  const { index, term, isFreshSnapshot } = position;
  if (!(await disk.exists(folder))) throw new WalError("no segment found", folder);
  const { entries, lastIndex, hardState } = await readLogTail(disk, folder, index);
  const { commit } = hardState;
  if ((lastIndex < index && !isFreshSnapshot) || Math.max(commit, lastIndex) > index + entries.length)
    throw new WalError(`the entries after ${String(Math.min(lastIndex, index + entries.length))} are lost`, folder);
  // Entries of an older term were never committed. A snapshot has replaced them.
  return (entries[0]?.term ?? term) < term ? [] : entries;
}
