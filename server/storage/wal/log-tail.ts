import type { Index, Term } from "../../lib/base/ids.ts";
import type { Disk } from "../../lib/ports/disk.ts";
import type { Entry, HardState } from "../../lib/proto/raft-message.ts";
import { RecordWriter, type WalSnapshot } from "./record.ts";
import { replaySegments } from "./replay.ts";
import { SEGMENT_BYTES } from "./wal.ts";
import { decodeItem, existingSegments, neededSegments } from "./wal-contents.ts";
import { WalError } from "./wal-error.ts";

/** How many bytes of a segment are written at a time. */
const WRITE_BYTES = 1024 * 1024;

/** The part of a log that follows an index. */
export interface LogTail {
  /** The log's term at that index, or undefined if it has neither an entry nor a snapshot there. */
  readonly term: Term | undefined;
  readonly entries: readonly Entry[];
  readonly hardState: HardState;
  /** The index of the last entry or snapshot. It may be below the index that was asked for. */
  readonly lastIndex: Index;
}

/** The whole content of a log that begins with a snapshot. */
export interface ShortLog {
  readonly metadata: Uint8Array;
  readonly snapshot: WalSnapshot;
  readonly entries: readonly Entry[];
  readonly hardState: HardState;
}

/**
 * Reads the part of a log that follows an index. Unlike a start, it needs no snapshot marker and no segment before that
 * index. Throws a WalError at a gap.
 */
export async function readLogTail(disk: Disk, folder: string, index: Index): Promise<LogTail> {
  const segments = neededSegments(folder, await existingSegments(disk, folder), index);
  const entries: Entry[] = [];
  let hardState: HardState = { term: 0, vote: 0n, commit: 0 };
  let term: Term | undefined;
  let lastIndex = 0;
  await replaySegments(disk, folder, segments, (record, file, offset) => {
    const item = decodeItem(record, file, offset);
    if (item.kind === "hard-state") ({ hardState } = item);
    else if (item.kind === "snapshot") {
      lastIndex = Math.max(lastIndex, item.snapshot.index);
      if (item.snapshot.index !== index) return;
      // A received snapshot replaces a log that disagrees with it.
      if (term !== undefined && term !== item.snapshot.term) [entries.length, lastIndex] = [0, index];
      ({ term } = item.snapshot);
    } else if (item.kind === "entry") {
      lastIndex = item.entry.index;
      const place = lastIndex - index - 1;
      if (place > entries.length) throw new WalError(`entry ${String(lastIndex)} follows a gap`, file, offset);
      entries.length = Math.max(0, place);
      if (place >= 0) entries.push(item.entry);
      else term = lastIndex === index ? item.entry.term : undefined;
    }
  });
  return { term, entries, hardState, lastIndex };
}

/** Writes and syncs a segment that holds a whole log. Its name must give the snapshot's index as its first. */
export async function writeShortLog(
  disk: Disk,
  path: string,
  log: ShortLog,
  segmentBytes = SEGMENT_BYTES,
): Promise<void> {
  await disk.remove(path);
  const file = await disk.open(path, "create");
  try {
    const writer = new RecordWriter(0);
    let offset = 0;
    const flush = async (): Promise<void> => {
      await file.write([writer.bytes], offset);
      offset += writer.length;
      writer.clear();
    };
    writer.crcRecord();
    writer.metadata(log.metadata);
    writer.snapshot(log.snapshot);
    for (const entry of log.entries) {
      writer.entry(entry);
      if (writer.length >= WRITE_BYTES) await flush();
    }
    writer.hardState(log.hardState);
    await flush();
    // etcd preallocates the last segment only up to its size.
    await file.truncate(Math.max(offset, segmentBytes));
    await file.datasync();
  } finally {
    await file.close();
  }
}
