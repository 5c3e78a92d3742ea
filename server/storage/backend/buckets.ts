import { must } from "../../lib/base/assert.ts";
import { concatBytes } from "../../lib/base/bytes.ts";

/** A half-open range of keys in bytewise order. If `to` is undefined, the range has no upper bound. */
export interface StoreRange {
  readonly from: Uint8Array;
  readonly to: Uint8Array | undefined;
}

/** etcd's buckets in the order of their names, which is the order of a full scan, of snapshots and of the hash. */
export const BUCKETS = [
  "alarm",
  "auth",
  "authRoles",
  "authUsers",
  "cluster",
  "key",
  "lease",
  "members",
  "members_removed",
  "meta",
] as const;
export type Bucket = (typeof BUCKETS)[number];

/** Kvorum's own bucket, for rows that must not appear in snapshots or hashes. It sorts before all of etcd's buckets. */
export const PRIVATE_BUCKET = "private";
export type AnyBucket = Bucket | typeof PRIVATE_BUCKET;

const PREFIX = {
  private: 0x01,
  alarm: 0x10,
  auth: 0x11,
  authRoles: 0x12,
  authUsers: 0x13,
  cluster: 0x14,
  key: 0x15,
  lease: 0x16,
  members: 0x17,
  members_removed: 0x18,
  meta: 0x19,
} as const satisfies Record<AnyBucket, number>;

const BUCKET_BY_PREFIX = new Map<number, AnyBucket>(
  ([PRIVATE_BUCKET, ...BUCKETS] as const).map((bucket) => [PREFIX[bucket], bucket]),
);

/** The first byte of the store key of every row in the bucket `key`. */
export const KEY_PREFIX: number = PREFIX.key;

/** The first byte of the rows that list the value files. They belong to no bucket, and only the store reads them. */
export const VALUE_FILES_PREFIX = 0x02;

/** The first byte of the rows that list the pointer rows. */
export const DIRECTORY_PREFIX = 0x03;

/** The first byte of the rows that hold the digests of all rows before them. */
export const DIGESTS_PREFIX = 0xfe;

/** The first byte of the rows that hold the records' pointers. The directory covers them, and no digest does. */
export const POINTER_ROWS_PREFIX = 0xff;

/** The bytes with which the store key of every page of the saved index begins. All other private rows sort before. */
export const INDEX_PAGES_FROM: Uint8Array = Uint8Array.of(PREFIX.private, "~".charCodeAt(0));

/** Rows of bucket `meta`, as etcd names them. */
export const META = {
  consistentIndex: ascii("consistent_index"),
  term: ascii("term"),
  confState: ascii("confState"),
  storageVersion: ascii("storageVersion"),
  scheduledCompactRevision: ascii("scheduledCompactRev"),
  finishedCompactRevision: ascii("finishedCompactRev"),
} as const;

/** Rows of bucket `cluster`. */
export const CLUSTER = {
  clusterVersion: ascii("clusterVersion"),
  downgrade: ascii("downgrade"),
  /** The number of the last switchover, in decimal. Only a cluster that has had one has this row, and etcd ignores it. */
  switchovers: ascii("kvorumSwitchovers"),
} as const;

/** Rows of bucket `auth`. */
export const AUTH = { enabled: ascii("authEnabled"), revision: ascii("authRevision") } as const;

/** Rows of Kvorum's private bucket. */
export const PRIVATE_ROWS = {
  formatVersion: ascii("formatVersion"),
  dbSize: ascii("dbSize"),
  failedEntries: ascii("failedEntries"),
  divergedAt: ascii("divergedAt"),
  memoryAlarm: ascii("memoryAlarm"),
  terms: ascii("terms"),
  /** The revision of which the store holds only some pieces. Its entry comes after the consistent index. */
  unfinishedRevision: ascii("unfinishedRevision"),
} as const;

/** Returns the store key of a row in a bucket. */
export function bucketKey(bucket: AnyBucket, key: Uint8Array): Uint8Array {
  const storeKey = new Uint8Array(1 + key.length);
  storeKey[0] = PREFIX[bucket];
  storeKey.set(key, 1);
  return storeKey;
}

/** Returns the range of all rows of a bucket, or of those starting at `from`. */
export function bucketRange(bucket: AnyBucket, from?: Uint8Array): StoreRange {
  const prefix = PREFIX[bucket];
  return { from: from ? bucketKey(bucket, from) : Uint8Array.of(prefix), to: Uint8Array.of(prefix + 1) };
}

/** The range of all rows in etcd's buckets, which are the contents of a snapshot. */
export const ALL_BUCKETS: StoreRange = { from: Uint8Array.of(PREFIX.alarm), to: Uint8Array.of(PREFIX.meta + 1) };

/** The range of the records, which are the rows of the bucket `key`, and the ranges on either side of it. */
export const RECORDS: StoreRange = bucketRange("key");
export const BEFORE_RECORDS: StoreRange = { from: Uint8Array.of(), to: RECORDS.from };
export const AFTER_RECORDS: StoreRange = { from: Uint8Array.of(KEY_PREFIX + 1), to: undefined };

/** Returns the lowest store key that is greater than this one. */
export function keyAfter(key: Uint8Array): Uint8Array {
  return concatBytes([key, Uint8Array.of(0)]);
}

/** Splits a store key into its bucket and the key within that bucket. The returned key is a view, not a copy. */
export function splitBucketKey(storeKey: Uint8Array): { readonly bucket: AnyBucket; readonly key: Uint8Array } {
  const bucket = must(BUCKET_BY_PREFIX.get(must(storeKey[0])), "a key in the store begins with a bucket's prefix");
  return { bucket, key: storeKey.subarray(1) };
}

function ascii(text: string): Uint8Array {
  return Uint8Array.from(text, (character) => character.charCodeAt(0));
}
