import { assert } from "../../lib/base/assert.ts";
import { equalBytes } from "../../lib/base/bytes.ts";
import type { Index, Term } from "../../lib/base/ids.ts";
import type { Disk } from "../../lib/ports/disk.ts";
import { decodeEntry, decodeHardState, encodeHardState } from "../../lib/proto/raft-codec.ts";
import type { Entry, HardState } from "../../lib/proto/raft-message.ts";
import { WireError } from "../../lib/proto/wire-error.ts";
import { decodeWalSnapshot, RecordType, type WalRecord, type WalSnapshot } from "./record.ts";
import { type LogEnd, replaySegments } from "./replay.ts";
import { type SegmentName, parseSegmentNames, segmentsFrom } from "./segment-name.ts";
import { WalError } from "./wal-error.ts";

/** The decoded content of a record. */
export type WalItem =
  | { readonly kind: "metadata"; readonly metadata: Uint8Array }
  | { readonly kind: "entry"; readonly entry: Entry }
  | { readonly kind: "hard-state"; readonly hardState: HardState }
  | { readonly kind: "snapshot"; readonly snapshot: WalSnapshot };

/** The position at which reading starts. The log must have a snapshot marker for it. The start of the log is {0, 0}. */
export interface LogPosition {
  readonly index: Index;
  readonly term: Term;
}

/** The contents of a log after a snapshot. */
export interface WalContents {
  readonly metadata: Uint8Array;
  readonly hardState: HardState;
  /** The consecutive entries after the snapshot. The last ones may be uncommitted. */
  readonly entries: readonly Entry[];
  /** The valid snapshot markers in the segments that were read, meaning those at or below the commit index. */
  readonly snapshots: readonly WalSnapshot[];
}

/**
 * Reads all items of a log in order, in bounded memory and without modifying the log. Reading stops at a torn write at
 * the end of the log, or when the visitor returns the string "enough". Byte arrays may be views of the read buffer.
 * Entries arrive in write order, so a later entry replaces all earlier ones from its index on.
 */
export async function readWal(disk: Disk, folder: string, visit: (item: WalItem) => unknown): Promise<LogEnd> {
  const segments = requireConsecutive(folder, await existingSegments(disk, folder));
  return replaySegments(disk, folder, segments, (record, file, offset) => visit(decodeItem(record, file, offset)));
}

/** Lists the segments in the folder, oldest first. Throws a WalError if there are none. */
export async function existingSegments(disk: Disk, folder: string): Promise<readonly SegmentName[]> {
  const segments = parseSegmentNames(await disk.list(folder));
  if (segments.length === 0) throw new WalError("no segment found", folder);
  return segments;
}

/** Returns the segments needed to read from an index on. Throws a WalError if one is missing. */
export function neededSegments(folder: string, segments: readonly SegmentName[], from: Index): readonly SegmentName[] {
  const needed = segmentsFrom(segments, from);
  if (needed === undefined) throw new WalError(`no segment covers index ${from}`, folder);
  return requireConsecutive(folder, needed);
}

function requireConsecutive(folder: string, segments: readonly SegmentName[]): readonly SegmentName[] {
  const first = segments[0]?.sequence ?? 0;
  for (const [i, segment] of segments.entries())
    if (segment.sequence !== first + i) throw new WalError(`segment ${first + i} is missing`, folder);
  return segments;
}

/**
 * Decodes a record's data. The checksum does not cover the record's type, so a corrupt type can only be detected here.
 */
export function decodeItem(record: WalRecord, file: string, offset: number): WalItem {
  try {
    return decodeByType(record, file, offset);
  } catch (error) {
    if (error instanceof WireError)
      throw new WalError("a record's content does not match its type", file, offset, { cause: error });
    throw error;
  }
}

function decodeByType({ type, data }: WalRecord, file: string, offset: number): WalItem {
  switch (type) {
    case RecordType.Metadata:
      return { kind: "metadata", metadata: data.slice() };
    case RecordType.Entry:
      return { kind: "entry", entry: decodeEntry(data) };
    case RecordType.State: {
      const hardState = decodeHardState(data);
      // An entry also decodes as a hard state. Re-encoding detects this, because an entry has additional bytes.
      if (!equalBytes(encodeHardState(hardState), data)) throw new WireError("not a valid hard state");
      return { kind: "hard-state", hardState };
    }
    case RecordType.Snapshot:
      return { kind: "snapshot", snapshot: decodeWalSnapshot(data) };
    default:
      throw new WalError(`unknown record type ${type}`, file, offset);
  }
}

/** Collects the WAL's records that follow the snapshot `from`, as they are read. */
export class WalCollector {
  readonly #from: LogPosition;
  #metadata: Uint8Array | undefined;
  #hardState: HardState = { term: 0, vote: 0n, commit: 0 };
  readonly #entries: Entry[] = [];
  readonly #snapshots: WalSnapshot[] = [];
  #isMarkerFound = false;
  /** The term that the log has at the snapshot's index so far, if it has one. */
  #termAtSnapshot: Term | undefined;
  /** The index of the last entry or of the last snapshot, whichever is higher. A new segment starts after it. */
  lastIndex: Index = 0;

  constructor(from: LogPosition) {
    this.#from = from;
  }

  readonly visit = (record: WalRecord, file: string, offset: number): void => {
    const item = decodeItem(record, file, offset);
    switch (item.kind) {
      case "metadata":
        if (this.#metadata && !equalBytes(this.#metadata, item.metadata))
          throw new WalError("the metadata differs from that of an earlier segment", file, offset);
        this.#metadata = item.metadata;
        return;
      case "hard-state":
        this.#hardState = item.hardState;
        return;
      case "snapshot":
        return this.#addSnapshot(item.snapshot, file, offset);
      case "entry":
        return this.#addEntry(item.entry, file, offset);
    }
  };

  #addSnapshot(snapshot: WalSnapshot, file: string, offset: number): void {
    this.#snapshots.push(snapshot);
    this.lastIndex = Math.max(this.lastIndex, snapshot.index);
    if (snapshot.index !== this.#from.index) return;
    if (snapshot.term !== this.#from.term)
      throw new WalError(
        `the snapshot at ${snapshot.index} has term ${snapshot.term}, not ${this.#from.term}`,
        file,
        offset,
      );
    // A received snapshot replaces a log that disagrees with it.
    if (this.#termAtSnapshot !== undefined && this.#termAtSnapshot !== snapshot.term) this.#entries.length = 0;
    this.#termAtSnapshot = snapshot.term;
    this.#isMarkerFound = true;
  }

  #addEntry(entry: Entry, file: string, offset: number): void {
    this.lastIndex = entry.index;
    const position = entry.index - this.#from.index - 1;
    if (position > this.#entries.length) throw new WalError(`entry ${entry.index} follows a gap`, file, offset);
    // An entry that the snapshot covers replaces later ones too. If they returned, the log would end with an old term,
    // and the member could vote for a candidate that lacks committed entries.
    this.#entries.length = Math.max(0, position);
    if (position >= 0) this.#entries.push(entry);
    else this.#termAtSnapshot = entry.index === this.#from.index ? entry.term : undefined;
  }

  /** Validates and returns the contents after all records have been read. `folder` is used in error messages. */
  finish(folder: string): WalContents {
    const { index, term } = this.#from;
    const last = index + this.#entries.length;
    const { commit } = this.#hardState;
    if (!this.#isMarkerFound) throw new WalError(`there is no snapshot at index ${index}, term ${term}`, folder);
    if (commit > last) throw new WalError(`entries ${last + 1} to ${commit} were committed but are lost`, folder);
    assert(this.#metadata, "a segment that was read completely has metadata");
    const snapshots = this.#snapshots.filter((snapshot) => snapshot.index <= commit);
    return { metadata: this.#metadata, hardState: this.#hardState, entries: this.#entries, snapshots };
  }
}
