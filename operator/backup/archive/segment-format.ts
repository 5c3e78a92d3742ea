import { hash } from "node:crypto";
import { promisify } from "node:util";
import { zstdCompress, zstdDecompress } from "node:zlib";
import type { RevisionKey } from "../../../server/storage/backend/revision.ts";
import { asBuffer } from "../../../server/lib/base/bytes.ts";
import { JobError } from "../job/job-error.ts";

/**
 * The version of the segment format that this release writes. A segment is a file of the archive that holds the changes
 * of consecutive revisions. docs/internals/operator.md#the-archive describes the format.
 */
export const SEGMENT_FORMAT = 1;

/** The size of its rows at which a segment ends with the current revision. */
export const SEGMENT_BYTES = 8 * 2 ** 20;

const MAGIC = Buffer.from("KVORUMSG");
const DIGEST_OFFSET = MAGIC.length + 1;
const BODY_OFFSET = DIGEST_OFFSET + 32;
const ROW_HEADER_BYTES = 5;
const [TOMBSTONE_FLAG, STARTS_REVISION_FLAG] = [1, 2];

/**
 * A record of the cluster's revision at a point in time. The time is taken just after the archiver has read the
 * revision, so the cluster may already have had a higher revision by then, but never a lower one.
 */
export type Mark = readonly [timeMs: number, revision: number];

/**
 * The archiver adds a mark every second. If two marks are further apart than this, the times of the writes between them
 * are unknown.
 */
export const MAX_MARK_DISTANCE_MS = 3000;

/**
 * Checks whether the span between two consecutive marks is untimed, which means that writes were made in it and the
 * marks are too far apart to date them.
 */
export function isUntimed(earlierMark: Mark, laterMark: Mark): boolean {
  return earlierMark[1] !== laterMark[1] && laterMark[0] - earlierMark[0] > MAX_MARK_DISTANCE_MS;
}

/** The metadata that precedes a segment's rows. */
export interface SegmentHeader {
  readonly clusterID: string;
  /** The first revision in the segment. */
  readonly first: number;
  /** The last revision in the segment. */
  readonly last: number;
  readonly marks: readonly Mark[];
  /** The granted TTL in seconds of each lease that a row refers to, by decimal lease ID. */
  readonly leases: Readonly<Record<string, number>>;
  /** The revision of the users and roles, when it was last read. */
  readonly authRevision: number;
}

/** One change of a key, as a row of etcd's `key` bucket. */
export interface SegmentRow extends RevisionKey {
  readonly record: Uint8Array;
}

export interface Segment {
  readonly header: SegmentHeader;
  readonly rows: () => Generator<SegmentRow>;
}

/** Encodes rows. They must be in revision order, with no revision missing. */
export function encodeRows(rows: readonly SegmentRow[]): Buffer {
  const bytes = Buffer.allocUnsafe(rows.reduce((sum, { record }) => sum + ROW_HEADER_BYTES + record.length, 0));
  let offset = 0;
  for (const { sub, isTombstone, record } of rows) {
    bytes[offset] = (isTombstone ? TOMBSTONE_FLAG : 0) | (sub === 0 ? STARTS_REVISION_FLAG : 0);
    bytes.writeUInt32BE(record.length, offset + 1);
    bytes.set(record, offset + ROW_HEADER_BYTES);
    offset += ROW_HEADER_BYTES + record.length;
  }
  return bytes;
}

/** Encodes a segment, without encrypting it. `rows` are results of `encodeRows`. */
export async function encodeSegment(header: SegmentHeader, rows: readonly Uint8Array[]): Promise<Buffer> {
  const body = await promisify(zstdCompress)(Buffer.concat([Buffer.from(`${JSON.stringify(header)}\n`), ...rows]));
  return Buffer.concat([MAGIC, Uint8Array.of(SEGMENT_FORMAT), hash("sha256", body, "buffer"), body]);
}

/** Validates and decodes a segment. If it is invalid, throws a JobError that describes the problem. */
export async function decodeSegment(stored: Uint8Array): Promise<Segment> {
  const bytes = asBuffer(stored);
  if (bytes.length < BODY_OFFSET || !MAGIC.equals(bytes.subarray(0, MAGIC.length)))
    throw new JobError("Damaged", "it does not begin as a segment does");
  const format = bytes.readUInt8(MAGIC.length);
  if (format !== SEGMENT_FORMAT)
    throw new JobError("Damaged", `it has format ${String(format)}, which only a newer release can have written`);
  if (!hash("sha256", bytes.subarray(BODY_OFFSET), "buffer").equals(bytes.subarray(DIGEST_OFFSET, BODY_OFFSET)))
    throw new JobError("Damaged", "its checksum does not match");
  const body = await promisify(zstdDecompress)(bytes.subarray(BODY_OFFSET));
  const end = body.indexOf("\n");
  const header = JSON.parse(body.toString("utf8", 0, end)) as SegmentHeader;
  return { header, rows: () => decodeRows(body.subarray(end + 1), header.first) };
}

function* decodeRows(bytes: Buffer, first: number): Generator<SegmentRow> {
  let [main, sub] = [first - 1, 0];
  for (let offset = 0; offset < bytes.length;) {
    const flags = bytes.readUInt8(offset);
    const end = offset + ROW_HEADER_BYTES + bytes.readUInt32BE(offset + 1);
    [main, sub] = flags & STARTS_REVISION_FLAG ? [main + 1, 0] : [main, sub + 1];
    yield {
      main,
      sub,
      isTombstone: (flags & TOMBSTONE_FLAG) !== 0,
      record: bytes.subarray(offset + ROW_HEADER_BYTES, end),
    };
    offset = end;
  }
}
