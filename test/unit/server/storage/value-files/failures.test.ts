import { expect, test } from "vitest";
import { encodePointer } from "#/server/storage/backend/value-pointer.ts";
import { crc32c } from "#/server/lib/base/crc32c.ts";
import { DiskError } from "#/server/lib/ports/disk-error.ts";
import { readSurvivingRecords } from "#/server/storage/value-files/read-surviving-records.ts";
import { diskRangeReader } from "#/test/support/storage/disk-range-reader.ts";
import { FOLDER, put, record, recordKey, remove, revisionsUpTo, settle, StoreMachine } from "./store-machine.ts";
import { ValueReader } from "#/server/storage/value-files/value-reader.ts";
import { bucketKey } from "#/server/storage/backend/buckets.ts";

const FIRST_FILE = `${FOLDER}/000001.val`;
const FAILURE = new DiskError("use", FIRST_FILE, new Error("EIO"));
const pointer = (file, offset, crc) => encodePointer({ file, offset, length: 300, crc });

/** Opens a store whose first file is full with the records 1 to 8. */
async function fullFile(options = {}) {
  const machine = new StoreMachine();
  const store = await machine.open(options);
  await put(store, revisionsUpTo(8));
  return { machine, store };
}

async function spoilByte(machine, offset) {
  await (await machine.disk.open(FIRST_FILE, "existing")).write([Uint8Array.of(0)], offset);
}

test("a failed sync of a sealed file fails the next synced batch, and the store still closes its files", async () => {
  const machine = new StoreMachine();
  const store = await machine.open();
  const closed = [];
  machine.beforeIo = (operation, path) => {
    if (operation === "datasync" && path === FIRST_FILE) throw FAILURE;
    if (operation === "close" && path.endsWith(".val")) closed.push(path);
  };
  const operations = revisionsUpTo(9).map((revision) => ({ key: recordKey(revision), value: record(revision) }));
  await store.write(operations, { sync: false });
  await settle();
  await expect(put(store, [10])).rejects.toBe(FAILURE);
  await store.close();
  expect(closed).toEqual([FIRST_FILE, `${FOLDER}/000002.val`]);
});

test("a failure to remove a dead file is reported, and the next start removes the file", async () => {
  const { machine, store } = await fullFile();
  await put(store, [9]);
  machine.beforeIo = (operation) => (operation === "remove" ? Promise.reject(FAILURE) : undefined);
  await remove(store, revisionsUpTo(8));
  await settle();
  expect(machine.failures).toEqual([FAILURE]);
  await store.close();
  machine.beforeIo = () => undefined;
  expect(await (await machine.open()).getMany([recordKey(9)])).toEqual([record(9)]);
  expect(machine.valueBytes()).toBe(300);
});

test.each([
  ["is reported", false, [FAILURE]],
  ["is not reported once the store is closing", true, []],
])("a failure of a background collection %s", async (_, isClosing, failures) => {
  const freeBytes = Promise.withResolvers();
  const { machine, store } = await fullFile({ freeBytes: () => freeBytes.promise });
  await remove(store, revisionsUpTo(7));
  await settle();
  const closing = isClosing ? store.close() : undefined;
  freeBytes.reject(FAILURE);
  await Promise.all([closing, settle()]);
  expect(machine.failures).toEqual(failures);
});

test("a verification names the revision of each damaged record, and does not fail the store", async () => {
  const { machine, store } = await fullFile();
  for (const offset of [300, 1499]) await spoilByte(machine, offset);
  const steps = await Array.fromAsync(store.verify({ from: undefined, lastRevision: 8 }));
  expect(steps.flatMap(({ damage }) => damage)).toEqual([
    { file: FIRST_FILE, reason: "the value file is corrupt at offset 300", revision: 2, subRevision: 0 },
    { file: FIRST_FILE, reason: "the value file is corrupt at offset 1200", revision: 5, subRevision: 0 },
  ]);
  expect(machine.failures).toEqual([]);
});

test("a salvage gets what is left of each record, with the checksum of those that are damaged", async () => {
  const { machine } = await fullFile();
  await spoilByte(machine, 300);
  const [first, second] = [crc32c(record(1)), crc32c(record(2))];
  const key = recordKey(1);
  const read = (...rows) =>
    readSurvivingRecords(
      new ValueReader({ folder: FOLDER, rangeReader: diskRangeReader(machine.disk) }),
      rows.map((row) => [key, row]),
    );
  expect(await read(record(1, 5), pointer(1, 0, first), pointer(1, 300, second), pointer(2, 0, 0))).toEqual([
    { key, value: record(1, 5) },
    { key, value: record(1) },
    { key, value: record(2).with(0, 0), expectedCrc: second, damage: expect.objectContaining({ file: FIRST_FILE }) },
    {
      key,
      value: new Uint8Array(300),
      expectedCrc: 0,
      damage: expect.objectContaining({ reason: "the value file is missing" }),
    },
  ]);
  machine.beforeIo = () => Promise.reject(FAILURE);
  await expect(read(pointer(1, 0, first))).rejects.toBe(FAILURE);
});

/** Makes each call to the disk or the rows last one iteration. Lists the calls that have begun and not ended. */
function slowDown(machine) {
  const running = [];
  machine.beforeIo = async (operation, path) => {
    running.push(`${operation} ${path}`);
    await settle();
    running.splice(running.indexOf(`${operation} ${path}`), 1);
  };
  return running;
}

test("a start, a synced batch and a close each end only after all their calls to the disk", async () => {
  const { machine, store: first } = await fullFile();
  await first.close();
  await spoilByte(machine, 3000);
  await machine.disk.open(`${FOLDER}/000009.val`, "create");
  const running = slowDown(machine);
  const store = await machine.open();
  expect([running, machine.valueFiles()]).toEqual([[], new Map([[FIRST_FILE, 2400]])]);
  await put(store, revisionsUpTo(40).slice(8));
  expect(running).toEqual([]);
  await store.close();
  expect(running).toEqual([]);
});

test("a synced batch first syncs a file that has grown, and the folder of a new file", async () => {
  const machine = new StoreMachine();
  const store = await machine.open();
  const syncs = [];
  machine.beforeIo = (operation) => void (/sync/i.test(operation) && syncs.push(operation));
  await store.write([{ key: recordKey(1), value: record(1) }], { sync: false });
  const results = [syncs.splice(0)];
  for (const key of [recordKey(2), recordKey(3), bucketKey("lease", Uint8Array.of(1))]) {
    await store.write([{ key, value: record(2) }], { sync: true });
    results.push(syncs.splice(0));
  }
  expect(results).toEqual([[], ["datasync", "syncFolder", "synced"], ["datasync", "synced"], ["synced"]]);
});

test("a start that cannot open a value file fails with that error", async () => {
  const { machine, store } = await fullFile();
  await store.close();
  machine.beforeIo = (operation) => (operation === "open" ? Promise.reject(FAILURE) : undefined);
  await expect(machine.open()).rejects.toBe(FAILURE);
});

test.each([
  [undefined, 8, [300, 1200]],
  [undefined, 4, [300]],
  [{ part: "records", at: 2 }, 5, [300, 1200]],
  [{ part: "records", at: 3 }, 8, [1200]],
  [{ part: "wal", at: 0 }, 8, []],
])("a verification from %j to revision %i finds the damage at %j", async (from, lastRevision, offsets) => {
  const { machine, store } = await fullFile();
  for (const offset of [300, 1499]) await spoilByte(machine, offset);
  const steps = await Array.fromAsync(store.verify({ from, lastRevision }));
  expect(steps.flatMap(({ damage }) => damage).map(({ revision }) => 300 * (revision - 1))).toEqual(offsets);
  await remove(store, revisionsUpTo(8));
  await store.compact();
  expect(machine.valueBytes()).toBe(0);
});
