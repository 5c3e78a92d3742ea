import { createHash } from "node:crypto";
import { META } from "../../../storage/backend/buckets.ts";
import type { SnapshotRow } from "../../../storage/snapshot/snapshot-file.ts";

/**
 * Identifies the data that a member's log began with: a hash of the restored snapshot, or `EMPTY_ORIGIN`. All new
 * clusters with the same members have the same first entries, so Raft cannot detect a member that began with different
 * data, and the cluster would diverge unnoticed. Members therefore compare their origins.
 */
export type DataOrigin = string;

/** The origin of members that bootstrap an empty cluster. */
export const EMPTY_ORIGIN: DataOrigin = "empty";

/** The rows that hold a member's log position at the time of the snapshot. A restore replaces them. */
const POSITION_ROWS: ReadonlySet<string> = new Set(
  [META.consistentIndex, META.term, META.confState].map((name) => Buffer.from(name).toString()),
);

/** The most bytes of a row's two lengths and their separators. */
const MAX_PREFIX_BYTES = 24;

/** Computes the origin of a restored member by hashing the rows of the snapshot as they are imported. */
export class OriginHasher {
  readonly #hash = createHash("sha256");

  /** `bumpRevision` is the amount that the restore adds to the revision. */
  constructor(bumpRevision: number) {
    this.#hash.update(`${String(bumpRevision)}\n`);
  }

  async *hashRows(chunks: AsyncIterable<readonly SnapshotRow[]>): AsyncGenerator<readonly SnapshotRow[]> {
    for await (const rows of chunks) {
      // One update for each row would cost more than the hash itself.
      const data = rows.filter(isData);
      const bytes = Buffer.allocUnsafe(
        data.reduce(
          (sum, row) => sum + MAX_PREFIX_BYTES + 3 * row.bucket.length + row.key.length + row.value.length,
          0,
        ),
      );
      let end = 0;
      for (const { bucket, key, value } of data) {
        end += bytes.write(`${bucket} ${String(key.length)} ${String(value.length)}\n`, end);
        bytes.set(key, end);
        bytes.set(value, (end += key.length));
        end += value.length;
      }
      this.#hash.update(bytes.subarray(0, end));
      yield rows;
    }
  }

  /** Returns the origin. Call it after all rows have been hashed. */
  origin(): DataOrigin {
    return this.#hash.digest("hex").slice(0, 32);
  }
}

/**
 * Checks whether a bucket holds membership. That is not part of a cluster's data, because a restored cluster has its
 * own members.
 */
export function isMembershipBucket(bucket: string): boolean {
  return bucket === "members" || bucket === "members_removed";
}

function isData({ bucket, key }: SnapshotRow): boolean {
  if (isMembershipBucket(bucket)) return false;
  return bucket !== "meta" || !POSITION_ROWS.has(Buffer.from(key).toString());
}
