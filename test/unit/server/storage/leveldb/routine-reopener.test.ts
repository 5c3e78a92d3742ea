import { appendFileSync, cpSync, renameSync, rmSync, statSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import { afterEach, expect, onTestFinished, test, vi } from "vitest";
import type { StoreRow } from "#/server/storage/backend/store.ts";
import { must } from "#/server/lib/base/assert.ts";
import { seededRandom } from "#/server/lib/base/prng.ts";
import { DatabaseHandle } from "#/server/storage/leveldb/database-handle.ts";
import { manifestPath } from "#/server/storage/leveldb/leveldb-manifest.ts";
import { openLeveldownStore, type MemberStoreOptions } from "#/server/storage/leveldb/leveldown-store.ts";
import { FLUSH_WAIT_MS, MAX_GROWTH_BYTES, MAX_SLOW_FLUSHES } from "#/server/storage/leveldb/routine-reopener.ts";
import * as timers from "#/server/lib/timers/after.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";
import { filesEndingWith, overwrite } from "#/test/support/storage/damaged-files.ts";
import { memberStoreOptions } from "#/test/support/storage/member-store-options.ts";

const leveldown = createRequire(import.meta.url)("leveldown").prototype;
const put = (key: string, value: string) => ({ key: Buffer.from(key), value: Buffer.from(value) });
const text = (bytes: Uint8Array | undefined) => bytes && Buffer.from(bytes).toString();
/** A batch with enough rows to make the store measure its files. */
const MANY_ROWS = Array.from({ length: 2001 }, (_, n) => put(`row-${String(n)}`, ""));

afterEach(() => void vi.restoreAllMocks());

/** Opens a member's store. No flush counts as slow, unless the test ends the wait with `flushTimers`. */
async function openStore(overrides: Partial<MemberStoreOptions> = {}) {
  const flushTimers: (() => void)[] = [];
  const { after } = timers;
  vi.spyOn(timers, "after").mockImplementation((delayMs, run, options) => {
    if (delayMs !== FLUSH_WAIT_MS) return after(delayMs, run, options);
    flushTimers.push(run);
    return { cancel: () => {} };
  });
  const folder = join(tempFolder(), "db");
  const options = memberStoreOptions(overrides);
  const store = await openLeveldownStore(folder, options);
  onTestFinished(() => store.close());
  await store.write([put("kept", "1")], { sync: true });
  await store.compact();
  /** A compaction begins only after the running check, and this one then fails without another effect. */
  const settle = async () => {
    const reserve = vi.spyOn(options.reservedSpace, "ensureReserved").mockResolvedValueOnce(false);
    await store.compact().catch(() => {});
    reserve.mockRestore();
  };
  await settle();
  const count = (level: string) => options.lines.filter((line) => line.level === level).length;
  const grow = (bytes = MAX_GROWTH_BYTES) => appendFileSync(join(folder, "LOG"), Buffer.alloc(bytes));
  const writeMuch = () => store.write(MANY_ROWS, { sync: true });
  const kept = async () => text((await store.getMany([Buffer.from("kept")]))[0]);
  return { folder, store, options, flushTimers, settle, grow, writeMuch, kept, count, reopenings: () => count("info") };
}

test("the store reopens once its files have grown by the threshold, and keeps its reserve", async () => {
  const { folder, options, grow, writeMuch, settle, kept, reopenings } = await openStore();
  const release = vi.spyOn(options.reservedSpace, "release");
  const manifest = await manifestPath(folder);
  grow(MAX_GROWTH_BYTES - 4096);
  await writeMuch();
  await settle();
  expect(reopenings()).toBe(0);
  grow(4096);
  await writeMuch();
  await expect.poll(reopenings).toBe(1);
  expect(await manifestPath(folder)).not.toBe(manifest);
  expect(statSync(join(folder, "LOG")).size).toBeLessThan(4096);
  expect(await kept()).toBe("1");
  expect(release).not.toHaveBeenCalled();
});

test("scans, lookups and verifications continue through reopenings, and do not delay them", async () => {
  const { store, grow, count, reopenings } = await openStore();
  const random = seededRandom(1);
  const keys = MANY_ROWS.map(({ key }) => key);
  const writeVersion = (version: number) =>
    store.write(
      keys.map((key) => ({ key, value: Buffer.from(String(version)) })),
      { sync: random.below(2) === 0 },
    );
  await writeVersion(0);
  let [written, isDone] = [0, false];
  const oldScan = store.scan({ from: Buffer.from("row"), to: undefined });
  const repeat = async (work: () => Promise<void>) => {
    for (;;) if ((await work(), isDone)) return;
  };
  const readers = Promise.all([
    repeat(async () => {
      const before = written;
      const versions = new Set((await store.getMany(keys.slice(0, 50))).map(text));
      expect(versions.size).toBe(1);
      expect(Number([...versions][0])).toBeGreaterThanOrEqual(before);
    }),
    repeat(async () => {
      oldScan.rewind();
      const rows: StoreRow[] = [];
      for (let slice; (slice = await oldScan.next(2000)).length > 0;) rows.push(...slice);
      expect([rows.length, new Set(rows.map(([, value]) => text(value)))]).toEqual([keys.length, new Set(["0"])]);
    }),
    repeat(async () => {
      for await (const { damage } of store.verify({ from: undefined, lastRevision: 0 })) expect(damage).toEqual([]);
      expect(await store.findLostFiles()).toEqual([]);
    }),
  ]);
  const writer = async () => {
    while (reopenings() < 8) {
      grow();
      await writeVersion(written + 1);
      written++;
    }
  };
  await Promise.all([readers, writer().finally(() => (isDone = true))]);
  await oldScan.close();
  expect(count("warn")).toBe(0);
});

test("a reopening waits for the end of a compaction, and comes before the next one", async () => {
  const { store, grow, writeMuch, reopenings } = await openStore();
  const compactRange = vi.spyOn(leveldown, "compactRange").mockImplementationOnce(() => {});
  const compacting = store.compact();
  await expect.poll(() => compactRange.mock.calls.length).toBe(1);
  grow();
  for (let i = 0; i < 3; i++) await writeMuch();
  expect([reopenings(), compactRange.mock.calls.length]).toEqual([0, 1]);
  (must(compactRange.mock.calls[0])[2] as () => void)();
  await compacting;
  await store.compact();
  expect(reopenings()).toBe(1);
});

test("a reopening waits until a nearly full disk has free space", async () => {
  const { store, grow, writeMuch, settle, reopenings } = await openStore();
  const hasFreeSpace = vi.spyOn(store, "hasFreeSpace").mockResolvedValue(false);
  grow();
  await writeMuch();
  await settle();
  expect([reopenings(), hasFreeSpace.mock.calls.length > 0]).toEqual([0, true]);
  hasFreeSpace.mockRestore();
  await expect.poll(async () => (await writeMuch(), reopenings())).toBe(1);
});

test("writes do not wait for a slow flush, until too many in a row have been slow", async () => {
  const { flushTimers, grow, writeMuch, reopenings } = await openStore();
  const flushes: (() => void)[] = [];
  const flush = vi.spyOn(DatabaseHandle.prototype, "flush");
  flush.mockImplementation(() => new Promise((resolve) => flushes.push(resolve)));
  grow();
  for (let slow = 0; slow < MAX_SLOW_FLUSHES; slow++) {
    const writes: Promise<void>[] = [];
    await expect.poll(() => (writes.push(writeMuch()), flushTimers.length), { interval: 10 }).toBe(slow + 1);
    must(flushTimers[slow])();
    await Promise.all([...writes, writeMuch()]);
    if (slow === MAX_SLOW_FLUSHES - 1) flush.mockRestore();
    must(flushes[slow])();
  }
  expect(reopenings()).toBe(0);
  await expect.poll(async () => (await writeMuch(), reopenings())).toBe(1);
  expect(flushTimers).toHaveLength(MAX_SLOW_FLUSHES);
});

test.each<[string, (folder: string) => unknown]>([
  ["CURRENT is missing", (folder) => rmSync(join(folder, "CURRENT"))],
  ["a table is missing", (folder) => rmSync(must(filesEndingWith(folder, ".ldb")[0]))],
  ["the manifest is corrupt", async (folder) => overwrite(await manifestPath(folder), 20, Buffer.from("damage"))],
  [
    "a copy has replaced the manifest",
    async (folder) => {
      cpSync(await manifestPath(folder), join(folder, "copy"));
      renameSync(join(folder, "copy"), await manifestPath(folder));
    },
  ],
])("if %s, the store stays open, and warns once for each threshold", async (_, damage) => {
  const { folder, grow, writeMuch, settle, kept, count, reopenings } = await openStore();
  await kept();
  await damage(folder);
  for (const warnings of [1, 2]) {
    grow(MAX_GROWTH_BYTES + 4096);
    for (let i = 0; i < 2; i++) await writeMuch().then(settle);
    expect([reopenings(), count("warn")]).toEqual([0, warnings]);
  }
  expect(await kept()).toBe("1");
});

test.each([
  ["Too many open files", 0],
  ["No space left on device", 1],
])("a reopening that fails with %j is repeated, and readers wait for it", async (message, releases) => {
  const { options, grow, writeMuch, kept, reopenings } = await openStore();
  const release = vi.spyOn(options.reservedSpace, "release");
  let reading: Promise<unknown> | undefined;
  vi.spyOn(leveldown, "_open").mockImplementationOnce((_, done) => {
    reading = kept();
    process.nextTick(done as () => void, new Error(`IO error: /d/MANIFEST-000009: ${message}`));
  });
  grow();
  await writeMuch();
  await expect.poll(reopenings).toBe(1);
  expect(await reading).toBe("1");
  expect(release).toHaveBeenCalledTimes(releases);
});

test("a store that does not open again reports that, and fails all work", async () => {
  const onUnreadable = vi.fn();
  const { grow, writeMuch, kept } = await openStore({ onUnreadable });
  vi.spyOn(leveldown, "_open").mockImplementationOnce((_, done) =>
    process.nextTick(done as () => void, new Error("IO error: /d/LOCK: Read-only file system")),
  );
  grow();
  await writeMuch();
  await expect.poll(() => onUnreadable.mock.calls.length).toBe(1);
  await expect(kept()).rejects.toThrow("Read-only file system");
  await expect(writeMuch()).rejects.toThrow("Read-only file system");
});

test("a store that reopens on a full disk does not replace a database whose CURRENT file is missing", async () => {
  const { folder, writeMuch } = await openStore();
  const tables = filesEndingWith(folder, ".ldb");
  rmSync(join(folder, "CURRENT"));
  const batch = createRequire(import.meta.url)("leveldown/chained-batch").prototype;
  vi.spyOn(batch, "_write").mockImplementationOnce((_, done) =>
    process.nextTick(done as () => void, new Error("IO error: /d/000005.log: No space left on device")),
  );
  await expect(writeMuch()).rejects.toThrow("the CURRENT file is missing");
  expect(filesEndingWith(folder, ".ldb")).toEqual(tables);
});
