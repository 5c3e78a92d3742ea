import { randomBytes } from "node:crypto";

/**
 * The archive's top-level folder. No namespace can have this name, so the archive's keys never collide with those of
 * backups.
 */
const ROOT = "_archive";
const REVISION_DIGITS = 16;
const SEGMENT_FILE = /^(\d{16})-(\d{16})-(\d{13})-[0-9a-f]{8}\.seg$/;
const UNTIMED_FILE = /^(\d{13})-(\d{13})-[0-9a-f]{8}\.untimed$/;

/**
 * The content of a file that records an untimed span, in which the times of writes are unknown. The content only states
 * the format, because the file's name holds all of the data.
 */
export const UNTIMED_FILE_CONTENT = new TextEncoder().encode("KVORUM UNTIMED 1\n");

/**
 * One continuous history of revisions. An in-place restore and a recovery each start a new timeline, with a new cluster
 * ID.
 */
export interface Timeline {
  readonly namespace: string;
  readonly cluster: string;
  readonly clusterUid: string;
  readonly clusterId: string;
}

/**
 * The revision range of a segment, which is a file of the archive that holds the changes of consecutive revisions. A
 * segment without changes has `first = last + 1`.
 */
export interface SegmentSpan {
  readonly first: number;
  readonly last: number;
  /** The latest time at which the segment records the cluster's revision, or 0 if it records none. */
  readonly timeMs: number;
}

/** A segment in a store. */
export interface StoredSegment extends SegmentSpan {
  readonly key: string;
  readonly size: number;
}

/** A time range in Unix milliseconds. */
export interface TimeSpan {
  readonly fromMs: number;
  readonly toMs: number;
}

/**
 * A file that records an untimed span. In such a span, the archiver's reads of the revision were too far apart to
 * determine when the writes were made.
 */
export interface StoredUntimedSpan extends TimeSpan {
  readonly key: string;
}

/** Returns the key prefix of the segments of all clusters with this name, or of one cluster if `clusterUid` is set. */
export function archivePrefix({ namespace, cluster, clusterUid }: ArchivedCluster): string {
  return `${[ROOT, namespace, cluster, ...(clusterUid === undefined ? [] : [clusterUid])].join("/")}/`;
}

/** Identifies the cluster that an archive belongs to. */
export interface ArchivedCluster {
  readonly namespace: string;
  readonly cluster: string;
  readonly clusterUid?: string | undefined;
}

/** Returns a new `uniqueSuffix` for a key. */
export function randomWriter(): string {
  return randomBytes(4).toString("hex");
}

/** Returns the key of a segment. `uniqueSuffix` prevents two archivers from choosing the same key. */
export function segmentKey(timeline: Timeline, { first, last, timeMs }: SegmentSpan, uniqueSuffix: string): string {
  const numbers = [first, last].map((revision) => String(revision).padStart(REVISION_DIGITS, "0"));
  return timelineKey(timeline, `${[...numbers, padTime(timeMs), uniqueSuffix].join("-")}.seg`);
}

/** Parses a key that `segmentKey` created. Returns undefined for any other key. */
export function parseSegmentKey(key: string): { readonly timeline: Timeline; readonly span: SegmentSpan } | undefined {
  const { timeline, numbers: [first = 0, last = 0, timeMs = 0] = [] } = parseKey(key, SEGMENT_FILE) ?? {};
  return timeline && { timeline, span: { first, last, timeMs } };
}

/** Returns the key of the file that makes an untimed span visible in a listing. */
export function untimedKey(timeline: Timeline, { fromMs, toMs }: TimeSpan, uniqueSuffix: string): string {
  return timelineKey(timeline, `${padTime(fromMs)}-${padTime(toMs)}-${uniqueSuffix}.untimed`);
}

/** Parses a key that `untimedKey` created. Returns undefined for any other key. */
export function parseUntimedKey(key: string): { readonly timeline: Timeline; readonly span: TimeSpan } | undefined {
  const { timeline, numbers: [fromMs = 0, toMs = 0] = [] } = parseKey(key, UNTIMED_FILE) ?? {};
  return timeline && { timeline, span: { fromMs, toMs } };
}

function padTime(timeMs: number): string {
  return String(timeMs).padStart(13, "0");
}

function timelineKey(timeline: Timeline, file: string): string {
  return `${archivePrefix(timeline)}${timeline.clusterId}/${file}`;
}

function parseKey(
  key: string,
  pattern: RegExp,
): { readonly timeline: Timeline; readonly numbers: readonly number[] } | undefined {
  const [root, namespace = "", cluster = "", clusterUid = "", clusterId = "", file = "", ...extraParts] =
    key.split("/");
  const match = root === ROOT && extraParts.length === 0 ? pattern.exec(file) : undefined;
  return match
    ? { timeline: { namespace, cluster, clusterUid, clusterId }, numbers: match.slice(1).map(Number) }
    : undefined;
}
