import { expect, test } from "vitest";
import { bucketKey } from "#/server/storage/backend/buckets.ts";
import { encodePointer } from "#/server/storage/backend/value-pointer.ts";
import {
  diskFullError,
  FOLDER,
  put,
  readAll,
  record,
  recordKey,
  RECORDS,
  remove,
  revisionsUpTo,
  settle,
  StoreMachine,
} from "./store-machine.ts";
import { DiskError } from "#/server/lib/ports/disk-error.ts";

const FIRST_FILE = `${FOLDER}/000001.val`;

function rowsOf(revisions) {
  return revisions.map((revision) => [recordKey(revision), record(revision)]);
}

async function countPointers(store) {
  return (await Array.fromAsync(store.pointers(RECORDS))).reduce((sum, { count }) => sum + count, 0);
}

/** Opens a store with 100 records of 300 bytes, of which only every fourth is still live. */
async function fragmentedStore(options = {}) {
  const machine = new StoreMachine();
  const store = await machine.open({ onFailure: undefined, ...options });
  await put(store, revisionsUpTo(100));
  await remove(
    store,
    revisionsUpTo(100).filter((revision) => revision % 4 !== 0),
  );
  return { machine, store, live: revisionsUpTo(100).filter((revision) => revision % 4 === 0) };
}

test("only records go to value files", async () => {
  const machine = new StoreMachine();
  const store = await machine.open();
  const lease = { key: bucketKey("lease", Uint8Array.of(1)), value: record(9, 500) };
  await put(store, [1], 0);
  await put(store, [2], 100);
  await store.write([lease], { sync: true });
  expect(machine.valueFiles()).toEqual(new Map([[FIRST_FILE, 100]]));
  expect(await store.getMany([lease.key, recordKey(2), recordKey(3), recordKey(1)])).toEqual([
    lease.value,
    record(2, 100),
    undefined,
    record(1, 0),
  ]);
});

test("a value that looks like a pointer is returned as it was written", async () => {
  const store = await new StoreMachine().open();
  const value = encodePointer({ file: 7, offset: 0, length: 5, crc: 1 });
  await store.write([{ key: recordKey(1), value }], { sync: true });
  expect(await store.getMany([recordKey(1)])).toEqual([value]);
});

test("a scan counts the records against its byte limit, and can be rewound", async () => {
  const store = await new StoreMachine().open();
  await put(store, revisionsUpTo(20));
  const scan = store.scan(RECORDS);
  expect(await scan.next(900)).toEqual(rowsOf([1, 2, 3]));
  scan.rewind(recordKey(19));
  expect(await readAll(scan)).toEqual(rowsOf([19, 20]));
});

test("adjacent records are fetched in one read, whatever the order of their keys", async () => {
  const machine = new StoreMachine();
  const store = await machine.open();
  await put(store, [1, 2, 3]);
  let reads = 0;
  machine.beforeIo = (operation) => void (reads += Number(operation === "read"));
  expect(await store.getMany([3, 1, 2, 3].map(recordKey))).toEqual([3, 1, 2, 3].map((revision) => record(revision)));
  expect(reads).toBe(1);
});

test("a scan that keeps pointers reads no value file", async () => {
  const machine = new StoreMachine();
  await put(await machine.open(), revisionsUpTo(20));
  const store = await machine.open();
  const paths = new Set();
  machine.beforeIo = (_, path) => void paths.add(path);
  expect(await countPointers(store)).toBe(20);
  expect(paths).toEqual(new Set(["rows"]));
});

test("the garbage stays bounded while records are replaced at random", async () => {
  const machine = new StoreMachine();
  const store = await machine.open();
  const live = revisionsUpTo(200);
  await put(store, live);
  let largest = 0;
  for (let revision = 201; revision < 2000; revision++) {
    const [old] = live.splice((revision * 7919) % live.length, 1);
    live.push(revision);
    await put(store, [revision]);
    await remove(store, [old]);
    await settle();
    largest = Math.max(largest, machine.valueBytes());
  }
  expect(largest / (200 * 300)).toBeGreaterThan(1.4);
  expect(largest / (200 * 300)).toBeLessThan(1.55);
  expect(await readAll(store.scan(RECORDS))).toEqual(rowsOf(live));
  expect(machine.failures).toEqual([]);
});

test("mostly dead files are collected although the garbage is small, without a pass over all rows", async () => {
  const machine = new StoreMachine();
  const store = await machine.open();
  await put(store, revisionsUpTo(9000));
  const deleted = revisionsUpTo(4500).filter((revision) => revision > 3500 && revision % 10 !== 0);
  const getMany = machine.rows.getMany.bind(machine.rows);
  let readRows = 0;
  machine.rows.getMany = (keys) => getMany(keys).finally(() => (readRows += keys.length));
  await remove(store, deleted);
  await settle();
  expect(machine.valueBytes()).toBeLessThan((9000 - 0.9 * deleted.length) * 300);
  // The store has 71 rows.
  expect(readRows).toBeLessThanOrEqual(20);
  expect(await store.getMany([recordKey(3510), recordKey(4490)])).toEqual([record(3510), record(4490)]);
});

test("the garbage is collected early when it exceeds the free space", async () => {
  const machine = new StoreMachine();
  machine.capacityBytes = 34_000;
  const store = await machine.open();
  await put(store, revisionsUpTo(100));
  await remove(
    store,
    revisionsUpTo(100).filter((revision) => revision % 4 === 0),
  );
  await settle();
  expect(machine.valueBytes() - 75 * 300).toBeLessThanOrEqual(machine.capacityBytes - machine.valueBytes());
});

test("a row that one batch deletes twice does not make its neighbor's file look empty", async () => {
  const machine = new StoreMachine();
  const store = await machine.open();
  await put(store, [1, 2], 1000);
  await put(store, [3], 1000);
  await remove(store, [1, 1]);
  await store.compact();
  expect(await store.getMany([recordKey(2)])).toEqual([record(2, 1000)]);
});

test("a file stays until the scans from before its collection have ended", async () => {
  const { machine, store, live } = await fragmentedStore();
  const scan = store.scan(RECORDS);
  await store.compact();
  expect(machine.valueBytes()).toBe(125 * 300);
  expect(await readAll(scan)).toEqual(rowsOf(live));
  await settle();
  expect(machine.valueBytes()).toBe(25 * 300);
});

test.each([
  ["the collector", (store) => put(store, [101], 10)],
  ["a defragmentation", (store) => store.compact()],
])("%s does not fill the disk while a scan keeps the collected files", async (_, start) => {
  const { machine, store: first } = await fragmentedStore();
  await first.close();
  machine.capacityBytes = machine.valueBytes() + 4000;
  const store = await machine.open();
  const scan = store.scan(RECORDS);
  const started = start(store);
  await settle();
  expect(machine.capacityBytes - machine.valueBytes()).toBeGreaterThanOrEqual(2000);
  await scan.close();
  await started;
  await settle();
  await put(store, [102], 1000);
  await settle();
  expect(machine.valueBytes()).toBeLessThan(20_000);
});

test("a file stays until the lookups from before its collection have ended", async () => {
  const { machine, store } = await fragmentedStore();
  const opening = Promise.withResolvers<void>();
  machine.beforeIo = (operation) => (operation === "open" ? opening.promise : undefined);
  const lookup = store.getMany([recordKey(4)]);
  await settle();
  machine.beforeIo = () => undefined;
  const defragmenting = store.compact();
  await settle();
  expect(machine.valueFiles().has(FIRST_FILE)).toBe(true);
  opening.resolve();
  expect(await lookup).toEqual([record(4)]);
  await defragmenting;
  expect(machine.valueFiles().has(FIRST_FILE)).toBe(false);
});

test("a collection does not bring back a record that was deleted after the collection had read it", async () => {
  const { machine, store, live } = await fragmentedStore();
  machine.beforeIo = async (operation) => {
    if (operation !== "read") return;
    machine.beforeIo = () => undefined;
    await remove(store, [4]);
  };
  await store.compact();
  expect(await readAll(store.scan(RECORDS))).toEqual(rowsOf(live.slice(1)));
});

test("a defragmentation needs free space for only one file's live records", async () => {
  const { machine, store } = await fragmentedStore();
  machine.capacityBytes = machine.valueBytes() + 700;
  let largest = 0;
  machine.beforeIo = () => void (largest = Math.max(largest, machine.valueBytes()));
  await store.compact();
  expect(largest).toBeLessThanOrEqual(machine.capacityBytes);
  expect(machine.valueBytes()).toBe(25 * 300);
});

test.each([
  ["is known to be full", (machine) => (machine.capacityBytes = machine.valueBytes())],
  [
    "refuses a write",
    (machine) => {
      machine.beforeIo = (operation, path) => {
        if (operation === "write" && path.endsWith(".val")) throw diskFullError(path);
      };
    },
  ],
])("a defragmentation fails if the disk %s, and the store stays usable", async (_, fillDisk) => {
  const { machine, store, live } = await fragmentedStore();
  fillDisk(machine);
  await expect(store.compact()).rejects.toMatchObject({ isFull: true });
  machine.capacityBytes = Infinity;
  machine.beforeIo = () => undefined;
  await put(store, [101]);
  await store.compact();
  expect(await readAll(store.scan(RECORDS))).toEqual(rowsOf([...live, 101]));
  expect(machine.valueBytes()).toBe(26 * 300);
});

test("reclaiming collects only as much as the requested space needs", async () => {
  const { machine, store } = await fragmentedStore();
  machine.capacityBytes = 35_000;
  await store.reclaim(5000);
  expect(machine.valueBytes()).toBe(30_000);
  await store.reclaim(15_000);
  expect(machine.valueBytes()).toBeLessThanOrEqual(20_000);
  expect(machine.valueBytes()).toBeGreaterThan(15_000);
  await store.reclaim(1e9);
  expect(machine.valueBytes()).toBe(25 * 300);
});

test.each(["write", "datasync"])("after a failed %s of a value file, no later batch is written", async (failing) => {
  const machine = new StoreMachine();
  const store = await machine.open();
  machine.beforeIo = (operation, path) => {
    if (operation === failing && path.endsWith(".val")) throw diskFullError(path);
  };
  await expect(put(store, [1])).rejects.toThrow("the disk is full");
  machine.beforeIo = () => undefined;
  await expect(put(store, [2], 10)).rejects.toThrow("the disk is full");
  expect(await readAll(store.scan(RECORDS))).toEqual([]);
});

test("a record with a wrong checksum is reported, and is never returned", async () => {
  const machine = new StoreMachine();
  const store = await machine.open();
  await put(store, [1, 2]);
  await (await machine.disk.open(FIRST_FILE, "existing")).write([Uint8Array.of(0)], 450);
  const message =
    /read \/store\/000001\.val: the value file is corrupt at offset 300 \(revision 2\): restore an intact copy/;
  expect(await store.getMany([recordKey(1)])).toEqual([record(1)]);
  await expect(store.getMany([recordKey(2)])).rejects.toThrow(message);
  await expect(readAll(store.scan(RECORDS))).rejects.toThrow(message);
  expect(machine.failures).toHaveLength(2);
});

test.each([
  ["the value file is missing", (disk) => disk.remove(FIRST_FILE)],
  ["the value file has 599 of its 600 bytes", async (disk) => (await disk.open(FIRST_FILE, "existing")).truncate(599)],
])("if %s, a tool refuses the store, and a member writes to a new file", async (reason, damage) => {
  const machine = new StoreMachine();
  const store = await machine.open();
  await put(store, [1, 2]);
  await store.close();
  await damage(machine.disk);
  await expect(machine.open({ onFailure: undefined })).rejects.toThrow(
    `open ${FIRST_FILE}: ${reason}: restore an intact copy`,
  );
  const reopened = await machine.open();
  await put(reopened, [3]);
  expect(await reopened.getMany([recordKey(3)])).toEqual([record(3)]);
  expect(await reopened.findLostFiles()).toEqual([{ file: FIRST_FILE, reason }]);
  await expect(reopened.getMany([recordKey(2)])).rejects.toThrow(FIRST_FILE);
});

test.each([
  [
    "has a wrong checksum",
    async ({ disk }) => (await disk.open(FIRST_FILE, "existing")).write([Uint8Array.of(0)], 1000),
  ],
  [
    "is on a bad sector",
    (machine) => {
      machine.beforeIo = (operation, path) => {
        if (operation === "read" && path === FIRST_FILE)
          throw new DiskError("read", path, Object.assign(new Error("I/O error"), { code: "EIO" }));
      };
    },
  ],
])("a collection leaves a file alone as long as one of its live records %s", async (_, damage) => {
  const { machine, store, live } = await fragmentedStore();
  const sizeBytes = machine.valueFiles().get(FIRST_FILE);
  await damage(machine);
  await store.compact();
  expect(machine.valueFiles().get(FIRST_FILE)).toBe(sizeBytes);
  expect(machine.valueBytes()).toBeLessThan(25 * 300 + sizeBytes);
  await remove(store, [4, 8]);
  await store.compact();
  expect(machine.valueFiles().has(FIRST_FILE)).toBe(false);
  expect(await readAll(store.scan(RECORDS))).toEqual(rowsOf(live.slice(2)));
});

test("a start cuts off what no batch has committed, and continues the last file", async () => {
  const machine = new StoreMachine();
  const first = await machine.open();
  await put(first, [1]);
  await first.close();
  await (await machine.disk.open(FIRST_FILE, "existing")).write([record(5, 1000)], 300);
  await (await machine.disk.open(`${FOLDER}/000002.val`, "create")).write([record(6)], 0);
  const store = await machine.open();
  await put(store, [2]);
  expect(machine.valueFiles()).toEqual(new Map([[FIRST_FILE, 600]]));
  expect(await readAll(store.scan(RECORDS))).toEqual(rowsOf([1, 2]));
});

test("a defragmentation reports the bytes that it moves", async () => {
  // Without `onFailure`, no background collection moves the record first.
  const store = await new StoreMachine().open({ onFailure: undefined });
  await put(store, [1, 2]);
  await remove(store, [1]);
  let movedBytes = 0;
  await store.compact((bytes) => (movedBytes += bytes));
  expect(movedBytes).toBe(record(2).length);
});
