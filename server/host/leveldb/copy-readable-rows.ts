import { join } from "node:path";
import type { CopiedRows, DamagedRows, KeyBounds } from "../../backend/damaged-rows.ts";
import type { RowStore, StoreOperation } from "../../backend/store.ts";
import { concatBytes, equalBytes } from "../../base/bytes.ts";
import { correctFlippedBit } from "../../base/flipped-bit.ts";
import { DamageError, type Damage } from "../../ports/damage-error.ts";
import { nodeDisk } from "../disk/node-disk.ts";
import { readDamagedRows } from "./damaged-rows-file.ts";
import { KEY_SUFFIX_BYTES, LeveldbCursor } from "./leveldb-cursor.ts";
import { LogInspector } from "./leveldb-log.ts";
import { manifestPath, readManifest, type Manifest, type TableFile } from "./leveldb-manifest.ts";
import { blockEntries, readTable } from "./leveldb-table.ts";
import { liveLogs } from "./leveldown-damage.ts";

/** The type of a put, in a key's suffix and in a batch. The other type is a deletion. */
const PUT = 1;
/** A batch begins with its sequence number and its number of operations. */
const BATCH_HEADER_BYTES = 12;
/**
 * Up to this size, at most one in 8,000 blocks with wider damage looks as if it had one flipped bit. A larger block
 * consists mostly of its last row, which is not trusted after a correction.
 */
const MAX_TRUSTED_BLOCK_BYTES = 64 * 1024;
const CLEAR_BYTES = 1024 * 1024;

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
  for (const table of manifest.tables.toSorted((a, b) => b.level - a.level || a.number - b.number)) {
    const contents = await readRows(table);
    // An older row may be one that the damaged block has replaced or deleted.
    for (const bounds of contents.lost) await clear(into, bounds);
    await into.write(contents.operations, { sync: false });
    lost.push(...contents.lost);
    corrected.push(...contents.corrected);
  }
  for (const recorded of await readDamagedRows(folder)) {
    if (manifest.tables.some(({ path }) => path === recorded.damage.file)) continue;
    await clear(into, recorded);
    lost.push(recorded);
  }
  for (const log of logs) if (!(await copyLog(log, into))) break;
  return { lost, corrected };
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

/** Returns the newest operation on each key of a table. */
async function readRows(table: TableFile): Promise<CopiedRows & { readonly operations: readonly StoreOperation[] }> {
  const corrections = new Map<string, Damage>();
  const repair = (bytes: Uint8Array, crc: number, damage: Damage): boolean => {
    const isCorrected = correctFlippedBit(bytes, crc);
    if (isCorrected) corrections.set(damage.reason, damage);
    if (isCorrected && bytes.length > MAX_TRUSTED_BLOCK_BYTES) doubtful.set(bytes.buffer, { bytes, damage });
    return isCorrected;
  };
  const doubtful = new Map<ArrayBufferLike, { readonly bytes: Uint8Array; readonly damage: Damage }>();
  const operations: StoreOperation[] = [];
  const lost: DamagedRows[] = [];
  for await (const { blocks, damaged } of readTable(table, { skipsFilter: true, repair })) {
    lost.push(...damaged);
    for (const block of blocks) {
      for (const [internalKey, value] of blockEntries(block)) {
        const key = internalKey.subarray(0, -KEY_SUFFIX_BYTES);
        const previous = operations.at(-1);
        if (previous && equalBytes(previous.key, key)) continue;
        operations.push({ key, value: internalKey[key.length] === PUT ? value : undefined });
      }
      const [doubt, row] = [doubtful.get(block.buffer), operations.at(-1)];
      if (doubt?.bytes.byteOffset !== block.byteOffset || !row?.value) continue;
      corrections.delete(doubt.damage.reason);
      lost.push({ damage: doubt.damage, first: row.key, last: row.key, doubtfulValue: row.value });
    }
  }
  // The versions of a key can span two blocks, and the newest may have been in the damaged one.
  const trusted = operations.filter(({ key }) => !lost.some(({ last }) => equalBytes(last, key)));
  return { operations: trusted, lost, corrected: [...corrections.values()] };
}

/** Returns whether the log was readable to its end. */
async function copyLog(path: string, into: RowStore): Promise<boolean> {
  const inspector = new LogInspector();
  for await (const batches of inspector.read(path)) {
    const operations: StoreOperation[] = [];
    for (const batch of batches) {
      for (const cursor = new LeveldbCursor(batch.subarray(BATCH_HEADER_BYTES)); !cursor.isDone;) {
        const [type, key] = [cursor.varint(), cursor.bytes()];
        operations.push({ key, value: type === PUT ? cursor.bytes() : undefined });
      }
    }
    await into.write(operations, { sync: false });
  }
  return inspector.isIntact;
}

async function clear(store: RowStore, { first, last }: KeyBounds): Promise<void> {
  for (let from: Uint8Array | undefined = first; from;) {
    const scan = store.scan({ from, to: concatBytes([last, Uint8Array.of(0)]) });
    const keys: readonly Uint8Array[] = (await scan.next(CLEAR_BYTES)).map(([key]) => key);
    await scan.close();
    await store.write(
      keys.map((key) => ({ key, value: undefined })),
      { sync: false },
    );
    from = keys.at(-1);
  }
}
