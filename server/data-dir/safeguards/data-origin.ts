import { createHash } from "node:crypto";
import { META } from "../../backend/buckets.ts";
import type { SnapshotRow } from "../../snapshot/snapshot-file.ts";

/**
 * What a member's log begins after. The first entries of every new cluster with the same members are the same, so raft cannot
 * tell a member that began with other data: all would go on, and nobody notice. Members tell each other their origin instead.
 */
export type DataOrigin = string;

/** The origin of members that found a cluster without data. */
export const EMPTY_ORIGIN: DataOrigin = "empty";

/** Rows that say where a member was when the snapshot was taken: they are replaced. */
const POSITION_ROWS: ReadonlySet<string> = new Set(
  [META.consistentIndex, META.term, META.confState].map((name) => Buffer.from(name).toString()),
);

/** Works out the origin of members that are restored from the rows that pass through. */
export class OriginHasher {
  readonly #hash = createHash("sha256");

  /** `bumpRevision`: what is added to the revision of the rows. */
  constructor(bumpRevision: number) {
    this.#hash.update(`${String(bumpRevision)}\n`);
  }

  async *hashRows(chunks: AsyncIterable<readonly SnapshotRow[]>): AsyncGenerator<readonly SnapshotRow[]> {
    for await (const rows of chunks) {
      const parts = rows.filter(isData).flatMap(({ bucket, key, value }) => {
        const header = `${bucket} ${String(key.length)} ${String(value.length)}\n`;
        return [Buffer.from(header), key, value];
      });
      this.#hash.update(Buffer.concat(parts));
      yield rows;
    }
  }

  /** Once all have passed. */
  origin(): DataOrigin {
    return this.#hash.digest("hex").slice(0, 32);
  }
}

/** Who the members are is no part of a cluster's data: a restored one has its own. */
export function isMembershipBucket(bucket: string): boolean {
  return bucket === "members" || bucket === "members_removed";
}

function isData({ bucket, key }: SnapshotRow): boolean {
  if (isMembershipBucket(bucket)) return false;
  return bucket !== "meta" || !POSITION_ROWS.has(Buffer.from(key).toString());
}
