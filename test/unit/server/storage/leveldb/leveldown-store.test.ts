import * as fc from "fast-check";
import { readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { createRequire } from "node:module";
import { afterEach, describe, expect, test, vi } from "vitest";
import type { Store, StoreRow } from "#/server/storage/backend/store.ts";
import type { StoreRange } from "#/server/storage/backend/buckets.ts";
import { must } from "#/server/lib/base/assert.ts";
import { compareBytes } from "#/server/lib/base/bytes.ts";
import { callLeveldown } from "#/server/storage/leveldown/leveldown-database.ts";
import { openLeveldownStore } from "#/server/storage/leveldb/leveldown-store.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";
import { damageOf, isUnreadable } from "#/server/lib/ports/damage-error.ts";
import { withRecoveryAdvice } from "#/server/storage/leveldb/leveldown-damage.ts";
import { flipBit } from "#/test/support/storage/damaged-files.ts";
import { memberStoreOptions } from "#/test/support/storage/member-store-options.ts";

const text = (value: string): Uint8Array => new TextEncoder().encode(value);
const ALL_KEYS: StoreRange = { from: new Uint8Array(), to: undefined };
const put = (key: string, value: string) => ({ key: text(key), value: text(value) });

test("returns values in the order of the requested keys, and undefined for missing keys", async () => {
  const store = await openLeveldownStore(join(tempFolder(), "db"));
  await store.write([put("a", "1"), put("b", ""), put("c", "3"), { key: text("c"), value: undefined }], {
    sync: false,
  });
  expect(await store.getMany([text("c"), text("b"), text("a")])).toEqual([undefined, text(""), text("1")]);
  expect(await store.getMany([])).toEqual([]);
  await store.close();
});

test("a large batch is atomic although it yields to the event loop while it is passed to LevelDB", async () => {
  const store = await openLeveldownStore(join(tempFolder(), "db"));
  await store.write([put("gone", "1")], { sync: true });
  const rows = Array.from({ length: 10_000 }, (_, index) => put(`k${String(index).padStart(5, "0")}`, String(index)));
  let ticks = 0;
  const timer = setInterval(() => ticks++, 0);
  const writing = store.write([...rows, { key: text("gone"), value: undefined }], { sync: true });
  await new Promise((resolve) => {
    setImmediate(resolve);
  });
  expect(await store.getMany([text("k00000"), text("gone")])).toEqual([undefined, text("1")]);
  await writing;
  clearInterval(timer);
  expect(ticks).toBeGreaterThan(0);
  expect(await store.getMany([text("k00000"), text("k09999"), text("gone")])).toEqual([
    text("0"),
    text("9999"),
    undefined,
  ]);
  await store.close();
});

test("a scan sees the store as it was when it was opened", async () => {
  const store = await openLeveldownStore(join(tempFolder(), "db"));
  await store.write([put("a", "1"), put("b", "2")], { sync: true });
  const scan = store.scan(ALL_KEYS);
  await store.write([put("a", "changed"), put("c", "new")], { sync: true });
  expect(await drain(scan, 1)).toEqual([
    [text("a"), text("1")],
    [text("b"), text("2")],
  ]);
  await store.close();
});

test("a slice ends at its byte limit, and an empty slice ends the scan", async () => {
  const store = await openLeveldownStore(join(tempFolder(), "db"));
  await store.write([put("a", "xx"), put("b", "xx"), put("c", "xx")], { sync: true });
  const scan = store.scan({ from: text("a"), to: text("c") });
  expect(await scan.next(1)).toHaveLength(1);
  expect(await scan.next(100)).toHaveLength(1);
  expect(await scan.next(100)).toEqual([]);
  await scan.close();
  await store.close();
});

test("a slice of small rows ends long before its byte limit, so that it does not block the event loop", async () => {
  const store = await openLeveldownStore(join(tempFolder(), "db"));
  const rows = Array.from({ length: 2500 }, (_, i) => put(`k${String(i)}`, "x"));
  await store.write(rows, { sync: true });
  const scan = store.scan({ from: text("k"), to: text("l") });
  const lengths: number[] = [];
  while (lengths.at(-1) !== 0) lengths.push((await scan.next(1_000_000)).length);
  // leveldown reads the first row of an iterator by itself.
  expect(lengths).toEqual([1001, 1000, 499, 0]);
  await scan.close();
  await store.close();
});

test("writes are applied in the order of their calls and survive closing", async () => {
  const folder = join(tempFolder(), "db");
  const store = await openLeveldownStore(folder);
  const writes = Array.from({ length: 50 }, (_, i) => store.write([put("k", `${i}`)], { sync: i % 7 === 0 }));
  await Promise.all(writes);
  await store.close();
  const reopened = await openLeveldownStore(folder);
  expect(await reopened.getMany([text("k")])).toEqual([text("49")]);
  expect(await reopened.sizeOnDisk()).toBeGreaterThan(0);
  await reopened.compact();
  expect(await reopened.getMany([text("k")])).toEqual([text("49")]);
  await reopened.close();
});

test("opening a folder that is already open fails with an error that names it", async () => {
  const folder = join(tempFolder(), "db");
  const store = await openLeveldownStore(folder);
  await expect(openLeveldownStore(folder)).rejects.toMatchObject({
    name: "DiskError",
    operation: "open",
    path: folder,
  });
  await store.close();
});

test("completes many concurrent reads", async () => {
  const store = await openLeveldownStore(join(tempFolder(), "db"));
  await store.write([put("a", "1")], { sync: false });
  const reads = Array.from({ length: 40 }, () => store.getMany([text("a")]));
  for (const values of await Promise.all(reads)) expect(values).toEqual([text("1")]);
  await store.close();
});

test("the store behaves as a sorted map", async () => {
  const store = await openLeveldownStore(join(tempFolder(), "db"));
  const model = new Map<string, Uint8Array>();
  const key = fc.uint8Array({ minLength: 1, maxLength: 2, max: 3 });
  const operation = fc.record({ key, value: fc.option(fc.uint8Array({ maxLength: 50 }), { nil: undefined }) });
  await fc.assert(
    fc.property(fc.array(operation), key, fc.option(key, { nil: undefined }), async (operations, from, to) => {
      await store.write(operations, { sync: false });
      for (const change of operations) {
        const name = Buffer.from(change.key).toString("hex");
        if (change.value) model.set(name, change.value);
        else model.delete(name);
      }
      expect(await drain(store.scan({ from, to }), 20)).toEqual(modelRange(model, { from, to }));
    }),
    { numRuns: 50 },
  );
  await store.close();
});

function modelRange(model: ReadonlyMap<string, Uint8Array>, { from, to }: StoreRange): StoreRow[] {
  return [...model]
    .map(([name, value]): StoreRow => [new Uint8Array(Buffer.from(name, "hex")), value])
    .filter(([key]) => compareBytes(key, from) >= 0 && (to === undefined || compareBytes(key, to) < 0))
    .toSorted(([a], [b]) => compareBytes(a, b));
}

async function drain(scan: ReturnType<Store["scan"]>, byteLimit: number): Promise<StoreRow[]> {
  const rows: StoreRow[] = [];
  for (;;) {
    const slice = await scan.next(byteLimit);
    if (slice.length === 0) break;
    rows.push(...slice);
  }
  await scan.close();
  return rows;
}

test.each([
  ["IO error: /d/000005.ldb: No space left on device", "ENOSPC", "free up disk space"],
  ["IO error: /d/000005.ldb: Input/output error", "EIO", "Input/output error"],
])("maps the LevelDB error %s to a system error code, if it has one", async (message, code, expectedText) => {
  const failed = callLeveldown("write", "/d", (done) => {
    done(new Error(message));
  });
  await expect(failed).rejects.toMatchObject({ code, path: "/d" });
  await expect(failed).rejects.toThrow(expectedText);
});

/** Creates a store with 40 batches of 4 kB, which span five blocks of LevelDB's log. */
async function storeWithLog(): Promise<{ readonly folder: string; readonly log: string }> {
  const folder = join(tempFolder(), "db");
  const store = await openLeveldownStore(folder);
  for (let index = 10; index < 50; index++)
    await store.write([put(`k${String(index)}`, "v".repeat(4000))], { sync: true });
  await store.close();
  const log = must(readdirSync(folder).find((name) => name.endsWith(".log")));
  return { folder, log: join(folder, log) };
}

describe("a damaged database", () => {
  test.each([
    ["a changed byte", (bytes: Buffer) => bytes.fill(0xff, 70_000, 70_001)],
    ["a zeroed page", (bytes: Buffer) => bytes.fill(0, 69_632, 73_728)],
  ])("opening fails if there is %s in the middle of the log, because batches would be missing", async (_, damage) => {
    const { folder, log } = await storeWithLog();
    writeFileSync(log, damage(readFileSync(log)));
    await expect(openLeveldownStore(folder)).rejects.toThrow(/corrupt at offset \d+: restore an intact copy/);
  });

  test("a flipped bit anywhere in a table either keeps the store from opening or changes no row", async () => {
    const folder = join(tempFolder(), "db");
    const first = await openLeveldownStore(folder);
    await first.write([put("a", "1"), put("b", "2")], { sync: true });
    await first.close();
    await (await openLeveldownStore(folder)).close();
    const table = join(folder, must(readdirSync(folder).find((name) => name.endsWith(".ldb"))));
    const intact = readFileSync(table);
    let refusals = 0;
    for (let offset = 0; offset < intact.length; offset++) {
      writeFileSync(table, intact.with(offset, intact[offset] ^ (1 << (offset % 8))));
      const store = await openLeveldownStore(folder).catch((error: unknown) => {
        expect(damageOf(error)?.file).toBe(table);
        refusals++;
      });
      if (store) expect(await store.getMany([text("a"), text("b")])).toEqual([text("1"), text("2")]);
      await store?.close();
      if (store) offset += 8;
    }
    // Only the padding of the footer is not covered.
    expect(refusals).toBeGreaterThan(intact.length - 48);
  });

  test("a defragmentation leaves a damaged table alone, and a pass forgets the damage after a repair", async () => {
    const { folder } = await storeWithLog();
    const store = await openLeveldownStore(folder);
    const verify = async () =>
      (await Array.fromAsync(store.verify({ from: undefined, lastRevision: 0 }))).flatMap(({ damage }) => damage);
    const table = flipBit(folder, ".ldb", "vvvv");
    expect(await verify()).not.toEqual([]);
    await store.write([put("k20", "overlaps")], { sync: true });
    await store.compact();
    expect(flipBit(folder, ".ldb", "vvvw")).toBe(table);
    expect(await verify()).toEqual([]);
    expect(await store.getMany([text("k10")])).toEqual([text("v".repeat(4000))]);
    await store.close();
  });

  test.each([
    ["Corruption: bad entry in block", true],
    ["IO error: /d/000005.ldb: No such file or directory", true],
    ["IO error: /d/000005.ldb: Invalid argument", false],
    ["IO error: /d/000005.ldb: Input/output error", false],
  ])("whether LevelDB's error '%s' proves damage is %s", async (message, isDamage) => {
    const error = await callLeveldown("read", "/d", (done) => done(new Error(message))).catch((cause) => cause);
    expect(damageOf(withRecoveryAdvice(error, "/d")) !== undefined).toBe(isDamage);
    expect(isUnreadable(withRecoveryAdvice(error, "/d"))).toBe(true);
  });

  test.each(["MANIFEST", "CURRENT"])("opening fails with recovery advice if the %s file is damaged", async (name) => {
    const { folder } = await storeWithLog();
    const file = must(readdirSync(folder).find((entry) => entry.startsWith(name)));
    if (name === "CURRENT") writeFileSync(join(folder, file), "");
    else rmSync(join(folder, file));
    await expect(openLeveldownStore(folder)).rejects.toThrow(/remove the member and add it again/);
  });

  test.each([
    ["truncated", (bytes: Buffer) => bytes.subarray(0, 100_000)],
    ["zeroed", (bytes: Buffer) => bytes.fill(0, 100_000)],
  ])("all earlier batches are kept if the end of the log is %s", async (_, damage) => {
    const { folder, log } = await storeWithLog();
    writeFileSync(log, damage(readFileSync(log)));
    const store = await openLeveldownStore(folder);
    const values = await store.getMany(Array.from({ length: 40 }, (__, index) => text(`k${String(index + 10)}`)));
    const count = values.filter((value) => value !== undefined).length;
    expect(count).toBeGreaterThan(20);
    expect(values.slice(0, count)).not.toContain(undefined);
    await store.close();
  });
});

async function openWithRows(onUnreadable: (error: unknown) => void): Promise<Store> {
  const folder = join(tempFolder(), "db");
  const store = await openLeveldownStore(folder, memberStoreOptions({ onUnreadable }));
  await store.write([put("a", "1"), put("b", "2")], { sync: true });
  return store;
}

describe("a store that is reopened after a full disk", () => {
  const { prototype } = createRequire(import.meta.url)("leveldown/chained-batch") as {
    prototype: { _write(options: unknown, done: (error: Error) => void): void };
  };

  afterEach(() => {
    vi.restoreAllMocks();
  });

  /** Makes only the next write fail with a full disk. */
  function fillDisk(): void {
    vi.spyOn(prototype, "_write").mockImplementationOnce((_options, done) => {
      process.nextTick(done, new Error("IO error: /d/000005.ldb: No space left on device"));
    });
  }

  test("reopening preserves a scan's view and serves the queued reads", async () => {
    const unreadable = vi.fn();
    const store = await openWithRows(unreadable);
    const scan = store.scan(ALL_KEYS);
    await scan.next(1);
    fillDisk();
    const writing = store.write([put("b", "changed"), put("c", "3")], { sync: true });
    const reads = Array.from({ length: 10 }, () => store.getMany([text("a")]));
    await writing;
    expect(await drain(scan, 1)).toEqual([[text("b"), text("2")]]);
    expect(await Promise.all(reads)).toEqual(Array.from({ length: 10 }, () => [text("1")]));
    expect(unreadable).not.toHaveBeenCalled();
    await store.close();
  });
});

test("rejects a store without a CURRENT file, because LevelDB would create a new database over it", async () => {
  const folder = join(tempFolder(), "db");
  const store = await openLeveldownStore(folder);
  await store.write([put("a", "1")], { sync: true });
  await store.close();
  rmSync(join(folder, "CURRENT"));
  await expect(openLeveldownStore(folder)).rejects.toThrow("the CURRENT file is missing: restore an intact copy");
});

test("yields to the event loop while it passes a few large rows to LevelDB", async () => {
  const store = await openLeveldownStore(join(tempFolder(), "db"));
  const value = new Uint8Array(1_000_000);
  let [iteration, lastReadIteration] = [0, 0];
  const last = {
    key: text("last"),
    get value() {
      lastReadIteration = iteration;
      return value;
    },
  };
  const rows = Array.from({ length: 10 }, (_, index) => ({ key: text(String(index)), value }));
  setImmediate(() => iteration++);
  await store.write([...rows, last], { sync: true });
  expect(lastReadIteration).toBe(1);
  await store.close();
});

test("a closed store rejects writes and compactions, including a compaction in progress", async () => {
  const store = await openLeveldownStore(join(tempFolder(), "db"));
  await store.write([put("a", "1")], { sync: true });
  const compacting = store.compact().catch((error: unknown) => error);
  await Promise.resolve();
  await store.close();
  expect(String(await compacting)).toContain("the store is closed");
  await expect(store.write([put("b", "2")], { sync: true })).rejects.toThrow("the store is closed");
  await expect(store.compact()).rejects.toThrow("the store is closed");
});

test("closing a scan frees the disk space that the scan kept from being compacted", async () => {
  const store = await openLeveldownStore(join(tempFolder(), "db"));
  await store.write([put("a", "v".repeat(1_000_000))], { sync: true });
  await store.compact();
  await store.write([put("a", "")], { sync: true });
  const scan = store.scan(ALL_KEYS);
  await scan.next(1);
  await store.compact();
  expect(await store.sizeOnDisk()).toBeGreaterThan(1_000_000);
  await scan.close();
  await expect.poll(() => store.sizeOnDisk()).toBeLessThan(100_000);
  await store.close();
});
