import * as fc from "fast-check";
import { join } from "node:path";
import { expect, test } from "vitest";
import { KEY_PREFIX } from "#/server/storage/backend/buckets.ts";
import { MemoryStore } from "#/test/support/storage/memory-store.ts";
import { ScanAbortedError } from "#/server/storage/backend/scan-aborted-error.ts";
import type { StoreOperation, StoreRow, StoreScan } from "#/server/storage/backend/store.ts";
import type { StoreRange } from "#/server/storage/backend/buckets.ts";
import type { LeveldownScan } from "#/server/storage/leveldb/leveldown-scan.ts";
import { openLeveldownStore } from "#/server/storage/leveldb/leveldown-store.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";
import { searchSize } from "#/test/support/harness/test-seed.ts";

const ALL: StoreRange = { from: new Uint8Array(), to: undefined };
const UNSYNCED = { sync: false };

async function readRemaining(scan: StoreScan, byteLimit = 1_000_000): Promise<StoreRow[]> {
  const rows: StoreRow[] = [];
  for (let slice = await scan.next(byteLimit); slice.length > 0; slice = await scan.next(byteLimit))
    rows.push(...slice);
  return rows;
}

test("rows that are deleted and compacted while a scan is open do not reappear", async () => {
  const store = await openLeveldownStore(join(tempFolder(), "db"));
  // With keys longer than a block, LevelDB often ends a file between two versions of one key.
  const keys = Array.from({ length: 2000 }, (_, index) =>
    Buffer.from(String(index).padStart(8, "0").padEnd(20_000, "k")),
  );
  const writeAll = async (value: Uint8Array | undefined): Promise<void> => {
    for (let from = 0; from < keys.length; from += 50) {
      const operations = keys.slice(from, from + 50).map((key) => ({ key, value }));
      await store.write(operations, UNSYNCED);
    }
  };
  await writeAll(Uint8Array.of(1));
  const scan = store.scan(ALL);
  await scan.next(1);
  await writeAll(undefined);
  await store.compact();
  expect((await readRemaining(scan)).length).toBe(keys.length - 1);
  await scan.close();
  await store.compact();
  expect((await readRemaining(store.scan(ALL))).length).toBe(0);
  await store.close();
});

test("a scan keeps a consistent view during arbitrary writes and after a rewind", async () => {
  const [store, model] = [await openLeveldownStore(join(tempFolder(), "db")), new MemoryStore()];
  const bucket = fc.integer({ min: KEY_PREFIX - 1, max: KEY_PREFIX + 1 });
  const key = fc.tuple(bucket, fc.nat(12)).map((bytes) => Uint8Array.from(bytes));
  const value = fc.option(fc.uint8Array({ maxLength: 8 }), { nil: undefined, freq: 2 });
  const batch = fc.array(fc.record({ key, value }), { maxLength: 6 });
  const range = fc.oneof(fc.constant(ALL), fc.record({ from: key, to: fc.option(key, { nil: undefined }) }));
  const rowLimit = fc.option(fc.integer({ min: 1, max: 4 }), { nil: undefined, freq: 2 });
  const steps = fc.array(
    fc.record({ batch, byteLimit: fc.integer({ min: 1, max: 20 }), rowLimit, isOverlapping: fc.boolean() }),
  );
  const write = async (operations: readonly StoreOperation[]): Promise<unknown> =>
    Promise.all([store.write(operations, UNSYNCED), model.write(operations)]);
  await fc.assert(
    fc.property(range, steps, async (bounds, history) => {
      const expected = await readRemaining(model.scan(bounds));
      const scan = store.scan(bounds);
      const rows: StoreRow[] = [];
      for (const step of history) {
        const writing = write(step.batch);
        if (!step.isOverlapping) await writing;
        rows.push(...(await scan.next(step.byteLimit, step.rowLimit)));
        await writing;
      }
      expect([...rows, ...(await readRemaining(scan, 5))]).toEqual(expected);
      scan.rewind();
      expect(await readRemaining(scan)).toEqual(expected);
      await scan.close();
    }),
    { numRuns: searchSize(100) },
  );
  await store.close();
});

test("a scan that is opened during a write sees either the whole write or none of it", async () => {
  const store = await openLeveldownStore(join(tempFolder(), "db"));
  const operations = Array.from({ length: 10_000 }, (_, index) => ({
    key: Buffer.from(String(index)),
    value: Buffer.of(1),
  }));
  await store.write([{ key: Buffer.of(0), value: Buffer.of(1) }], UNSYNCED);
  const writing = store.write(operations, UNSYNCED);
  await new Promise(setImmediate);
  const scan = store.scan(ALL);
  const first = await scan.next(1);
  await writing;
  const count = first.length + (await readRemaining(scan)).length;
  scan.rewind();
  expect([1, 10_001]).toContain(count);
  expect(await readRemaining(scan)).toHaveLength(count);
  await store.close();
});

test("aborts a scan that would have to retain more than 128 MiB of old values", async () => {
  const store = await openLeveldownStore(join(tempFolder(), "db"));
  const scan = store.scan(ALL) as LeveldownScan;
  const value = new Uint8Array(1024 * 1024);
  for (let index = 0; index < 128; index++) scan.history.savePreviousValue(String(index), value);
  await store.write([{ key: Buffer.from("a"), value }], UNSYNCED);
  await expect(scan.next(1)).rejects.toThrow(ScanAbortedError);
  expect(scan.history.bytes).toBe(0);
  await store.close();
});

test("a row limit ends a slice but not the scan", async () => {
  const store = await openLeveldownStore(join(tempFolder(), "db"));
  await store.write(
    Array.from({ length: 20 }, (_, index) => ({ key: Buffer.of(1, index), value: Buffer.of(1) })),
    UNSYNCED,
  );
  const scan = store.scan(ALL);
  const lengths = [];
  for (const rowLimit of [1, 9, 10, 10]) lengths.push((await scan.next(1000, rowLimit)).length);
  expect(lengths).toEqual([1, 9, 10, 0]);
  await store.close();
});
