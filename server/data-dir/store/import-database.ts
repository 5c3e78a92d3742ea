import { bucketKey, BUCKETS, META, type Bucket } from "../../backend/buckets.ts";
import { confStateJson } from "../../backend/conf-state-json.ts";
import type { Store, StoreOperation } from "../../backend/store.ts";
import { uint64Bytes } from "../../backend/uint64.ts";
import type { SnapshotMetadata } from "../../proto/raft-message.ts";
import type { SnapshotRow } from "../../snapshot/snapshot-file.ts";

/** Bytes of rows written to the store in one batch. */
const BATCH_BYTES = 1024 * 1024;

/** What becomes of a database's rows on their way into a store. */
export interface ImportPlan {
  /** Sees each row and says whether it is to be kept. */
  readonly visit: (row: SnapshotRow) => boolean;
  /** What a row becomes; as it is if this is not given. */
  readonly change?: (row: SnapshotRow) => SnapshotRow;
  /** Rows to be written after the last one, over those of the same keys. */
  readonly finish: () => readonly StoreOperation[];
  /** Runs the last write, which syncs all of them; to be timed. */
  readonly sync?: (write: () => Promise<void>) => Promise<void>;
}

/** Copies the rows of etcd's buckets into a fresh store; they are synced when it resolves. Memory is bounded. */
export async function importDatabase(
  chunks: AsyncIterable<readonly SnapshotRow[]>,
  store: Store,
  plan: ImportPlan,
): Promise<void> {
  let batch: StoreOperation[] = [];
  let bytes = 0;
  let writing: Promise<void> = Promise.resolve();
  for await (const rows of chunks) {
    for (const sourceRow of rows) {
      const row = plan.change?.(sourceRow) ?? sourceRow;
      if (!isBucket(row.bucket) || !plan.visit(row)) continue;
      batch.push({ key: bucketKey(row.bucket, row.key), value: row.value });
      bytes += row.key.length + row.value.length;
    }
    if (bytes < BATCH_BYTES) continue;
    await writing;
    // The next batch is read during this write. A failure is thrown where the write is awaited.
    writing = store.write(batch, { sync: false });
    writing.catch(() => undefined);
    batch = [];
    bytes = 0;
  }
  await writing;
  batch.push(...plan.finish());
  const writeLastBatch = (): Promise<void> => store.write(batch, { sync: true });
  await (plan.sync?.(writeLastBatch) ?? writeLastBatch());
}

/** The rows of bucket meta that say where in the log a state belongs, and who votes there. */
export function positionRows({ index, term, confState }: SnapshotMetadata): readonly StoreOperation[] {
  return [
    { key: bucketKey("meta", META.consistentIndex), value: uint64Bytes(index) },
    { key: bucketKey("meta", META.term), value: uint64Bytes(term) },
    { key: bucketKey("meta", META.confState), value: confStateJson(confState) },
  ];
}

function isBucket(name: string): name is Bucket {
  return (BUCKETS as readonly string[]).includes(name);
}
