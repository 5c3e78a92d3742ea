import { join } from "node:path";
import { isZero, plainBytes } from "../../lib/base/bytes.ts";
import { crc32c } from "../../lib/base/crc32c.ts";
import type { Disk, DiskFile } from "../../lib/ports/disk.ts";
import { WireError } from "../../lib/proto/wire-error.ts";
import { decodeRecord, FRAME_HEADER_BYTES, frameSize, RecordType, type WalRecord } from "./record.ts";
import type { SegmentName } from "./segment-name.ts";
import { WalError } from "./wal-error.ts";

/** The number of bytes of a segment that are in memory at a time. A longer record is read in full. */
const WINDOW_BYTES = 1024 * 1024;
/** The unit that a disk writes atomically (etcd's minSectorSize). */
const SECTOR_BYTES = 512;

/** The end of the log: the running CRC, and the offset after the last valid record in the last segment. */
export interface LogEnd {
  readonly crc: number;
  readonly offset: number;
  /** Whether a torn write follows that offset. */
  readonly isTorn: boolean;
}

/**
 * Receives a record and the file and offset of its frame. The record's data is a view of the read buffer, so a visitor
 * that keeps the data must copy it. The visitor can return the string "enough" to stop the replay.
 */
export type RecordVisitor = (record: WalRecord, file: string, offset: number) => unknown;

/**
 * Reads segments in order and verifies the running CRC across them. The last segment may end in a torn write, which is
 * either a record that extends past the end of the file or an invalid record with an all-zero sector. A torn write
 * marks the end of the log. Any other corruption throws a WalError (etcd storage/wal/decoder.go, repair.go).
 */
export async function replaySegments(
  disk: Disk,
  folder: string,
  segments: readonly SegmentName[],
  visit: RecordVisitor,
): Promise<LogEnd> {
  let end: SegmentEnd = { crc: 0, offset: 0, isTorn: false };
  for (const [i, segment] of segments.entries()) {
    if (end.isStopped) break;
    const file = await disk.open(join(folder, segment.file), "read");
    try {
      end = await replaySegment(file, { isLast: i === segments.length - 1, crc: end.crc }, visit);
    } finally {
      await file.close();
    }
  }
  return end;
}

/** The end of a segment, or the position at which the visitor stopped the replay. */
interface SegmentEnd extends LogEnd {
  readonly isStopped?: boolean;
}

interface SegmentContext {
  readonly isLast: boolean;
  readonly crc: number;
  readonly windowBytes?: number;
  /** The offset at which an earlier replay has stopped. */
  readonly offset?: number;
}

/** Reads one segment. `crc` is the running CRC at its start, or 0 if that is unknown. */
export async function replaySegment(
  file: DiskFile,
  segmentContext: SegmentContext,
  visit: RecordVisitor,
): Promise<SegmentEnd> {
  const window = new ReadWindow(file, await file.size(), segmentContext.windowBytes ?? WINDOW_BYTES);
  let crc = segmentContext.crc;
  let offset = segmentContext.offset ?? 0;
  for (;;) {
    const frame = readFrame(window, offset, segmentContext.isLast);
    if (typeof frame === "number") {
      await window.moveTo(offset, frame);
      continue;
    }
    if (frame === "end" || frame === "torn") return { crc, offset, isTorn: frame === "torn" };
    const record = checkRecord(frame, crc);
    if (record === undefined) {
      if (segmentContext.isLast && isTorn(frame)) return { crc, offset, isTorn: true };
      throw new WalError("a record does not match its checksum", file.path, offset);
    }
    crc = record.crc;
    const isStopped = record.type !== RecordType.Crc && visit(record, file.path, offset) === "enough";
    offset = frame.end;
    if (isStopped) return { crc, offset, isTorn: false, isStopped };
  }
}

/**
 * A frame in memory. The record is bytes[from, to). `offset` and `end` are the frame's bounds in the file, including
 * padding.
 */
interface Frame {
  readonly bytes: Uint8Array;
  readonly from: number;
  readonly to: number;
  readonly padBytes: number;
  readonly offset: number;
  readonly end: number;
}

/**
 * Returns the frame at `offset`, or "end" or "torn" if the segment ends there. Returns a number if the window must
 * first load that many bytes from `offset`.
 */
function readFrame(window: ReadWindow, offset: number, isLast: boolean): Frame | "end" | "torn" | number {
  if (offset >= window.size) return "end";
  const remainingBytes = window.size - offset;
  const reportTruncation = (): "torn" => {
    if (isLast) return "torn";
    throw new WalError("a record is truncated", window.path, offset);
  };
  if (remainingBytes < FRAME_HEADER_BYTES) return reportTruncation();
  const windowOffset = offset - window.start;
  if (windowOffset + FRAME_HEADER_BYTES > window.bytes.length) return FRAME_HEADER_BYTES;
  const { recordBytes, padBytes } = frameSize(window.bytes, windowOffset);
  if (recordBytes === 0 && padBytes === 0) return "end";
  const frameBytes = FRAME_HEADER_BYTES + recordBytes + padBytes;
  if (frameBytes > remainingBytes) return reportTruncation();
  if (windowOffset + frameBytes > window.bytes.length) return frameBytes;
  const from = windowOffset + FRAME_HEADER_BYTES;
  return { bytes: window.bytes, from, to: from + recordBytes, padBytes, offset, end: offset + frameBytes };
}

/**
 * Decodes a record and verifies its CRC, which becomes the new running CRC. Returns undefined if the record is invalid.
 */
function checkRecord({ bytes, from, to }: Frame, crc: number): WalRecord | undefined {
  const record = tryDecode(bytes, from, to);
  if (record === undefined) return undefined;
  // The running CRC before the first segment of a replay is unknown, so 0 matches any value.
  if (record.type === RecordType.Crc) return crc === 0 || crc === record.crc ? record : undefined;
  return crc32c(record.data, crc) === record.crc ? record : undefined;
}

function tryDecode(bytes: Uint8Array, from: number, to: number): WalRecord | undefined {
  try {
    return decodeRecord(bytes, from, to);
  } catch (error) {
    if (error instanceof WireError) return undefined;
    throw error;
  }
}

/**
 * Checks whether the frame's bytes in any one sector are all zeros, which indicates that the sector was never written.
 */
function isTorn({ bytes, from, to, padBytes, offset }: Frame): boolean {
  const end = to + padBytes;
  let fileOffset = offset + FRAME_HEADER_BYTES;
  for (let start = from; start < end;) {
    const length = Math.min(SECTOR_BYTES - (fileOffset % SECTOR_BYTES), end - start);
    if (isZero(bytes, start, start + length)) return true;
    start += length;
    fileOffset += length;
  }
  return false;
}

/** The part of a file that is in memory. */
class ReadWindow {
  readonly size: number;
  readonly #file: DiskFile;
  readonly #minReadBytes: number;
  start = 0;
  bytes: Uint8Array = new Uint8Array();

  constructor(file: DiskFile, size: number, minReadBytes: number) {
    this.#file = file;
    this.#minReadBytes = minReadBytes;
    this.size = size;
  }

  get path(): string {
    return this.#file.path;
  }

  /** Loads at least [offset, offset + length). The file must contain that range. */
  async moveTo(offset: number, length: number): Promise<void> {
    const readBytes = Math.min(Math.max(length, this.#minReadBytes), this.size - offset);
    this.bytes = plainBytes(await this.#file.read(offset, readBytes));
    this.start = offset;
    if (this.bytes.length < length) throw new WalError("the file was truncated during reading", this.path, offset);
  }
}
