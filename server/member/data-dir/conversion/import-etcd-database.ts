import { StateMachine } from "../../../state/apply/state-machine.ts";
import { bucketKey, bucketRange, BUCKETS, RECORDS, type Bucket } from "../../../storage/backend/buckets.ts";
import { storeMethods } from "../../../storage/backend/store-methods.ts";
import type { Store } from "../../../storage/backend/store.ts";
import { ExplainedError } from "../../../lib/base/explained-error.ts";
import { hexId } from "../../../lib/base/ids.ts";
import { messageOf } from "../../../lib/base/message-of.ts";
import { runToCompletion } from "../../../lib/base/slices.ts";
import { isStaleRemoval } from "../../../state/cluster/is-stale-removal.ts";
import { memberJson } from "../../../state/cluster/member-json.ts";
import { MACHINE_OPTIONS } from "../stopped-member/entry-applier.ts";
import type { Disk } from "../../../lib/ports/disk.ts";
import type { RowBatches } from "../../../storage/snapshot/database-stream.ts";
import { SnapshotError } from "../../../storage/snapshot/snapshot-error.ts";
import { readDatabase, type SnapshotRow } from "../../../storage/snapshot/snapshot-file.ts";
import { importDatabase, positionRows, type AddedRow } from "../store/import-database.ts";
import { ImportLoader } from "../store/import-loader.ts";
import { saveFirstIndex } from "../store/index-pages.ts";
import { MIN_RECORDS_TO_SAVE_INDEX } from "../../../storage/backend/saved-index.ts";
import { storeBytes } from "./conversion-space.ts";
import type { EtcdData } from "./inspect-etcd-data.ts";
import { forEachRow } from "../../../storage/backend/read-ahead.ts";

const COPIED_BUCKETS: ReadonlySet<string> = new Set(BUCKETS.filter((bucket) => bucket !== "members"));

/** The database to read, and the memory that its key index may take. */
export interface EtcdImport {
  readonly disk: Disk;
  readonly data: EtcdData;
  readonly dataMemoryBytes: number | undefined;
  /** Called with each batch of rows that has been read. */
  readonly onRows?: (rows: readonly SnapshotRow[]) => void;
}

/**
 * Copies etcd's database into a store, and checks that a member can start from it. The store may hold the result of an
 * interrupted import of the same database. Every batch is synced, so those rows are the first ones, and they are only
 * read again.
 */
export async function importEtcdDatabase(source: EtcdImport, store: Store): Promise<void> {
  const loader = newLoader(source);
  let rowsToSkip = await countRows(store);
  const syncedStore: Store = { ...storeMethods(store), write: (rows) => store.write(rows, { sync: true }) };
  await importDatabase(loadedRows(source, loader), syncedStore, {
    visit: () => rowsToSkip-- <= 0,
    finish: () => addedRows(source.data),
  });
  finishLoading(source, loader);
  if (loader.machine.mvcc.records >= MIN_RECORDS_TO_SAVE_INDEX) await saveFirstIndex(store, loader.machine);
}

/** Reads etcd's database as an import does, and throws what an import would. Returns the space that its store needs. */
export async function verifyEtcdDatabase(source: EtcdImport): Promise<number> {
  const loader = newLoader(source);
  let bytes = 0;
  for await (const rows of loadedRows(source, loader)) bytes += storeBytes(rows);
  finishLoading(source, loader);
  return bytes;
}

function newLoader({ dataMemoryBytes }: EtcdImport): ImportLoader {
  return new ImportLoader(new StateMachine({ ...MACHINE_OPTIONS, dataMemoryBytes }));
}

async function* loadedRows({ disk, data, onRows }: EtcdImport, loader: ImportLoader): RowBatches {
  const memberKeys = new Set(data.members.map(({ id }) => hexId(id)));
  const isCopied = (row: SnapshotRow): boolean => COPIED_BUCKETS.has(row.bucket) && !isStaleRemoval(row, memberKeys);
  const file = await disk.open(data.database.path, "read");
  try {
    for await (const batch of readDatabase(file)) {
      const rows = batch.filter(isCopied);
      for (const { bucket, key, value } of rows) loader.loadRow(bucketKey(bucket as Bucket, key), value);
      onRows?.(rows);
      yield rows;
    }
  } finally {
    await file.close();
  }
}

function finishLoading({ data }: EtcdImport, loader: ImportLoader): void {
  try {
    runToCompletion(loader.finish());
  } catch (cause) {
    // The error for an index that does not fit in memory has its own remedy.
    if (cause instanceof ExplainedError) throw cause;
    throw new SnapshotError(`a member cannot start from it: ${messageOf(cause)}`, data.database.path);
  }
}

/** Returns the members and the position, which may differ from the database's own rows. */
function addedRows({ members, log: { snapshot } }: EtcdData): readonly AddedRow[] {
  const { confState } = snapshot;
  const memberRows = members.map((member) => ({
    key: bucketKey("members", Buffer.from(hexId(member.id))),
    value: Buffer.from(memberJson(member)),
  }));
  return confState ? [...memberRows, ...positionRows({ ...snapshot, confState })] : [];
}

async function countRows(store: Store): Promise<number> {
  let count = 0;
  for await (const pointers of store.pointers(RECORDS)) count += pointers.count;
  for (const bucket of BUCKETS) if (bucket !== "key") await forEachRow(store, bucketRange(bucket), () => count++);
  return count;
}
