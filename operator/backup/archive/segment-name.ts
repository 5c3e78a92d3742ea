/** No namespace has this name, so the archive never mixes with backups. */
const ROOT = "_archive";
const DIGITS = 16;
const FILE = /^(\d{16})-(\d{16})-(\d{13})-[0-9a-f]{8}\.seg$/;

/** One unbroken history of revisions. An in-place restore and a recovery each start another, with a new cluster ID. */
export interface Timeline {
  readonly namespace: string;
  readonly cluster: string;
  readonly clusterUid: string;
  readonly clusterId: string;
}

/** The revisions of a segment. One without rows has `first = last + 1`. */
export interface SegmentSpan {
  readonly first: number;
  readonly last: number;
  /** The time of its latest mark. */
  readonly timeMs: number;
}

/** A segment in a store. */
export interface StoredSegment extends SegmentSpan {
  readonly key: string;
  readonly size: number;
}

/** The prefix of the segments of all clusters with this name, or of one cluster if `clusterUid` is given. */
export function archivePrefix({ namespace, cluster, clusterUid }: ArchivedCluster): string {
  return `${[ROOT, namespace, cluster, ...(clusterUid === undefined ? [] : [clusterUid])].join("/")}/`;
}

/** Whose archive is meant. */
export interface ArchivedCluster {
  readonly namespace: string;
  readonly cluster: string;
  readonly clusterUid?: string | undefined;
}

/** The key of a segment. `writer` keeps two archivers from choosing the same one. */
export function segmentKey(timeline: Timeline, { first, last, timeMs }: SegmentSpan, writer: string): string {
  const numbers = [first, last].map((revision) => String(revision).padStart(DIGITS, "0"));
  const name = [...numbers, String(timeMs).padStart(13, "0"), writer].join("-");
  return `${archivePrefix(timeline)}${timeline.clusterId}/${name}.seg`;
}

/** The inverse of `segmentKey`. Undefined for any other key. */
export function parseSegmentKey(key: string): { readonly timeline: Timeline; readonly span: SegmentSpan } | undefined {
  const [root, namespace = "", cluster = "", clusterUid = "", clusterId = "", file = "", ...more] = key.split("/");
  const [, first, last, timeMs] = FILE.exec(file) ?? [];
  if (root !== ROOT || more.length > 0 || first === undefined) return undefined;
  const span = { first: Number(first), last: Number(last), timeMs: Number(timeMs) };
  return { timeline: { namespace, cluster, clusterUid, clusterId }, span };
}
