import {
  bucketKey,
  BUCKETS,
  KEY_PREFIX,
  META,
  PRIVATE_BUCKET,
  PRIVATE_ROWS,
  type Bucket,
} from "../../../storage/backend/buckets.ts";
import { confStateJson } from "../../../storage/backend/conf-state-json.ts";
import type { Store, StoreOperation } from "../../../storage/backend/store.ts";
import { uint64Bytes } from "../../../storage/backend/uint64.ts";
import { Slab } from "../../../lib/base/slab.ts";
import { formatTermHistory, type TermHistory } from "../../../lib/base/term-history.ts";
import type { SnapshotMetadata } from "../../../lib/proto/raft-message.ts";
import type { SnapshotRow } from "../../../storage/snapshot/snapshot-file.ts";
import type { ImportLoader } from "./import-loader.ts";
import { decodeRevision } from "../../../storage/backend/revision.ts";

/** The size at which a batch of rows is written to the store. A batch may exceed it. */
const BATCH_BYTES = 1024 * 1024;

/** A row that an import adds to those of the snapshot. */
export interface AddedRow extends StoreOperation {
  readonly value: Uint8Array;
}

/** Hooks that filter and transform the rows of an import. */
export interface ImportPlan {
  /** Called for each row. Returns whether to keep it. */
  readonly visit: (row: SnapshotRow) => boolean;
  /** Transforms a row. By default, rows are unchanged. */
  readonly change?: (row: SnapshotRow) => SnapshotRow;
  /** Returns rows to write after the last imported one. They overwrite rows with the same keys. */
  readonly finish: () => readonly AddedRow[];
  /** Receives every row that is written. */
  readonly loader?: ImportLoader | undefined;
  /** Wraps the last write, which syncs the whole import, so that the caller can time it. */
  readonly sync?: (write: () => Promise<void>) => Promise<void>;
}

/** Copies the rows of etcd's buckets into a new store, using bounded memory. The rows are synced when it resolves. */
export async function importDatabase(
  chunks: AsyncIterable<readonly SnapshotRow[]>,
  store: Store,
  plan: ImportPlan,
): Promise<void> {
  const slab = new Slab();
  let batch: StoreOperation[] = [];
  let bytes = 0;
  let pendingWrite: Promise<void> = Promise.resolve();
  for await (const rows of chunks) {
    for (const sourceRow of rows) {
      const row = plan.change?.(sourceRow) ?? sourceRow;
      if (!isBucket(row.bucket) || !plan.visit(row)) continue;
      const key = row.bucket === "key" ? recordKey(slab, row.key) : bucketKey(row.bucket, row.key);
      plan.loader?.loadRow(key, row.value);
      // A record without a revision has no place in the store. The loader rejects the import because of it.
      if (row.bucket !== "key" || decodeRevision(row.key)) batch.push({ key, value: row.value });
      bytes += row.key.length + row.value.length;
    }
    if (bytes < BATCH_BYTES) continue;
    await pendingWrite;
    // The next batch is read during this write. A failure is thrown where the write is awaited.
    pendingWrite = store.write(batch, { sync: false });
    pendingWrite.catch(() => undefined);
    batch = [];
    bytes = 0;
  }
  await pendingWrite;
  for (const row of plan.finish()) {
    batch.push(row);
    plan.loader?.loadRow(row.key, row.value);
  }
  const writeLastBatch = (): Promise<void> => store.write(batch, { sync: true });
  await (plan.sync?.(writeLastBatch) ?? writeLastBatch());
}

/** Returns the rows of the meta bucket that record a state's log position and Raft configuration. */
export function positionRows({ index, term, confState }: SnapshotMetadata): readonly AddedRow[] {
  return [
    { key: bucketKey("meta", META.consistentIndex), value: uint64Bytes(index) },
    { key: bucketKey("meta", META.term), value: uint64Bytes(term) },
    { key: bucketKey("meta", META.confState), value: confStateJson(confState) },
  ];
}

/** Returns the row with the term history that came with a snapshot, if one did. */
export function termRows(terms: TermHistory | undefined): readonly AddedRow[] {
  if (!terms) return [];
  return [{ key: bucketKey(PRIVATE_BUCKET, PRIVATE_ROWS.terms), value: Buffer.from(formatTermHistory(terms)) }];
}

/** Like `bucketKey`, but in a slab. V8 would move each small array out of its heap when LevelDB receives it. */
function recordKey(slab: Slab, rowKey: Uint8Array): Uint8Array {
  const key = slab.take(1 + rowKey.length);
  key[0] = KEY_PREFIX;
  key.set(rowKey, 1);
  return key;
}

function isBucket(name: string): name is Bucket {
  return (BUCKETS as readonly string[]).includes(name);
}
