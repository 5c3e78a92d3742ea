import { expect, test } from "vitest";
import { encodePointer } from "../../../server/backend/value-pointer.ts";
import { crc32c } from "../../../server/base/crc32c.ts";
import { DiskError } from "../../../server/ports/disk-error.ts";
import { readSurvivingRecords } from "../../../server/value-files/read-surviving-records.ts";
import { diskRangeReader } from "../../support/storage/disk-range-reader.ts";
import { FOLDER, put, record, recordKey, remove, revisionsUpTo, settle, StoreMachine } from "./store-machine.ts";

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
      diskRangeReader(machine.disk),
      FOLDER,
      rows.map((row) => [key, row]),
    );
  expect(await read(record(1, 5), pointer(1, 0, first), pointer(1, 300, second), pointer(2, 0, 0))).toEqual([
    { key, value: record(1, 5) },
    { key, value: record(1) },
    { key, value: record(2).with(0, 0), expectedCrc: second },
    { key, value: new Uint8Array(), expectedCrc: 0 },
  ]);
  machine.beforeIo = () => Promise.reject(FAILURE);
  await expect(read(pointer(1, 0, first))).rejects.toBe(FAILURE);
});
