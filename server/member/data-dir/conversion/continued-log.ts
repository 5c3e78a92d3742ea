import { must } from "../../../lib/base/assert.ts";
import type { Index } from "../../../lib/base/ids.ts";
import { entrySize } from "../../../lib/proto/raft-codec.ts";
import { writeShortLog, type LogTail, type ShortLog } from "../../../storage/wal/log-tail.ts";
import type { WalSnapshot } from "../../../storage/wal/record.ts";
import { segmentName } from "../../../storage/wal/segment-name.ts";
import { existingSegments } from "../../../storage/wal/wal-contents.ts";
import { WalError } from "../../../storage/wal/wal-error.ts";
import type { DataFolder } from "../data-folder.ts";
import type { RecoverOptions } from "../recovered.ts";
import { encodeWalMetadata, type WalIdentity } from "../wal-survey.ts";
import { stagedPaths } from "./staged-files.ts";

/** An upper bound for the frame and the record header of an entry. */
const FRAME_BYTES = 32;

/**
 * Returns the log with which the other server continues: the applied position as its snapshot, every later entry, and
 * the term and vote. Neither server then reads an entry that is already applied.
 *
 * If the WAL lacks the applied entry, the data is ahead of it, as after a snapshot from the leader. The entries that
 * follow another term at that index can never be committed, and are dropped.
 */
export function continuedLog(folder: DataFolder, identity: WalIdentity, applied: WalSnapshot, tail: LogTail): ShortLog {
  const entries = tail.term === applied.term ? tail.entries : [];
  const last = applied.index + entries.length;
  const { term, vote, commit } = tail.hardState;
  if (commit > last) throw new WalError(`entries ${last + 1} to ${commit} were committed but are lost`, folder.wal);
  const hardState = {
    term: Math.max(term, applied.term),
    vote: term >= applied.term ? vote : 0n,
    commit: Math.max(commit, applied.index),
  };
  return { metadata: encodeWalMetadata(identity), snapshot: applied, entries, hardState };
}

/** Returns the disk space that a log's entries take. */
export function logBytes({ entries }: ShortLog): number {
  return entries.reduce((sum, entry) => sum + entrySize(entry) + FRAME_BYTES, 0);
}

/** Writes the log durably beside the current segments. Returns what the conversion's marker file says about it. */
export async function stageLog(
  { disk, folder, walSegmentBytes }: Pick<RecoverOptions, "disk" | "folder" | "walSegmentBytes">,
  log: ShortLog,
): Promise<{ readonly index: Index; readonly segment: string }> {
  const { sequence } = must((await existingSegments(disk, folder.wal)).at(-1));
  await writeShortLog(disk, stagedPaths(folder).segment, log, walSegmentBytes);
  await disk.syncFolder(folder.wal);
  return { index: log.snapshot.index, segment: segmentName(sequence + 1, log.snapshot.index).file };
}
