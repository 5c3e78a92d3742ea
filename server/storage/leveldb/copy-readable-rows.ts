import { join } from "node:path";
import type { CopiedRows, DamagedRows, KeyBounds } from "../backend/damaged-rows.ts";
import type { RowStore, StoreOperation } from "../backend/store.ts";
import { DamageError, type Damage } from "../../lib/ports/damage-error.ts";
import { nodeDisk } from "../disk/node-disk.ts";
import { LeveldbCursor } from "./leveldb-cursor.ts";
import { LogInspector } from "./leveldb-log.ts";
import { manifestPath, readManifest, type Manifest } from "./leveldb-manifest.ts";
import { findDamagedBlocks, liveLogs } from "./leveldown-damage.ts";
import { PUT, readTableRows } from "./read-table-rows.ts";
import { firstRows } from "../backend/read-ahead.ts";
import { keyAfter } from "../backend/buckets.ts";
import { readDamagedRows, replacedTables } from "./recorded-damage.ts";

/** A batch begins with its sequence number and its number of operations. */
const BATCH_HEADER_BYTES = 12;

/**
 * Copies what can be read of a LevelDB database to an empty store. It does not open the database, because LevelDB would
 * change the files and return damaged rows. It replays the tables and the logs from the oldest to the newest. A damaged
 * log ends the copy, which then holds an earlier state. Throws a DamageError if the list of the files is lost.
 */
export async function copyReadableRows(folder: string, into: RowStore): Promise<CopiedRows> {
  const names = await nodeDisk.list(folder);
  const manifest = await findManifest(folder, names);
  const logs = liveLogs(folder, names, manifest);
  const lost: DamagedRows[] = [];
  const corrected: Damage[] = [];
  const correctedTables: KeyBounds[] = [];
  for (const table of manifest.tables.toSorted((a, b) => b.level - a.level || a.number - b.number)) {
    const contents = await readTableRows(table);
    // An older row may be one that the damaged block has replaced or deleted.
    for (const bounds of contents.lost) await clear(into, bounds);
    await into.write(contents.operations, { sync: false });
    lost.push(...contents.lost);
    corrected.push(...contents.corrected);
    if (contents.corrected.length > 0) correctedTables.push(table);
  }
  // LevelDB has copied these rows of an older format to other tables, with valid checksums.
  const copied = (await readDamagedRows(folder)).filter(
    ({ damage }) => !manifest.tables.some(({ path }) => path === damage.file),
  );
  for (const table of await replacedTables(folder, manifest)) copied.push(...(await findDamagedBlocks(table)));
  for (const rows of copied) {
    await clear(into, rows);
    lost.push(rows);
  }
  for (const log of logs) if (!(await copyLog(log, into))) break;
  return { lost, corrected, correctedTables };
}

/** The file CURRENT is not needed if there is only one manifest. */
async function findManifest(folder: string, names: readonly string[]): Promise<Manifest> {
  const [only, other] = names.filter((name) => /^MANIFEST-\d+$/.test(name));
  const path = await manifestPath(folder).catch((error: unknown) => {
    if (!(error instanceof DamageError) || only === undefined || other !== undefined) throw error;
    return join(folder, only);
  });
  return readManifest(folder, path);
}

/** Returns whether the log was readable to its end. */
async function copyLog(path: string, into: RowStore): Promise<boolean> {
  const inspector = new LogInspector();
  for await (const batches of inspector.read(path))
    await into.write(
      batches.flatMap((batch) => [...batchOperations(batch)]),
      { sync: false },
    );
  return inspector.isIntact;
}

/** Yields the operations of a batch in LevelDB's log. */
export function* batchOperations(batch: Uint8Array): Generator<StoreOperation> {
  for (const cursor = new LeveldbCursor(batch.subarray(BATCH_HEADER_BYTES)); !cursor.isDone;) {
    const [type, key] = [cursor.varint(), cursor.bytes()];
    yield { key, value: type === PUT ? cursor.bytes() : undefined };
  }
}

async function clear(store: RowStore, { first, last }: KeyBounds): Promise<void> {
  for (let from: Uint8Array | undefined = first; from;) {
    const rows = await firstRows(store, { from, to: keyAfter(last) });
    const deletions: readonly StoreOperation[] = rows.map(([key]) => ({ key, value: undefined }));
    await store.write(deletions, { sync: false });
    from = deletions.at(-1)?.key;
  }
}
