import { describe, expect, test, vi } from "vitest";
import { DiskError } from "#/server/lib/ports/disk-error.ts";
import { diskRangeReader } from "#/test/support/storage/disk-range-reader.ts";
import {
  FOLDER,
  LIMITS,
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

const FIRST_FILE = `${FOLDER}/000001.val`;
const FAILURE = new DiskError("use", FIRST_FILE, new Error("the volume is detached"));

/** Opens a store with two files of 8 records each, of which the odd ones in the first file are deleted. */
async function storeWithGarbage(options = {}) {
  const machine = new StoreMachine();
  const rangeReader = { ...diskRangeReader(machine.disk), closeFile: vi.fn(), close: vi.fn() };
  const store = await machine.open({ onFailure: undefined, rangeReader, ...options });
  await put(store, revisionsUpTo(16));
  await remove(store, [1, 3, 5, 7]);
  await settle();
  return { machine, store, rangeReader };
}

/** Delays the first call of an operation until the returned promise is resolved or rejected. */
function holdFirst(machine, held, suffix) {
  const gate = Promise.withResolvers();
  machine.beforeIo = (operation, path) => {
    if (operation !== held || !path.endsWith(suffix)) return undefined;
    machine.beforeIo = () => undefined;
    return gate.promise;
  };
  return gate;
}

describe.each([
  ["read", ".val"],
  ["write", ".val"],
  ["datasync", ".val"],
  ["write", "rows"],
  ["compact", "rows"],
])("the first %s of %s in a defragmentation", (operation, suffix) => {
  test("fails the defragmentation if it fails, and no record is lost", async () => {
    const { machine, store } = await storeWithGarbage();
    const gate = holdFirst(machine, operation, suffix);
    const outcome = store.compact().catch((error) => error);
    await settle();
    gate.reject(FAILURE);
    expect(await outcome).toBe(FAILURE);
    expect(await store.getMany([2, 8].map(recordKey))).toEqual([record(2), record(8)]);
  });

  test("delays the close of the store", async () => {
    const { machine, store, rangeReader } = await storeWithGarbage();
    const gate = holdFirst(machine, operation, suffix);
    const defragmenting = store.compact().catch(() => undefined);
    await settle();
    const closing = store.close();
    await settle();
    expect(rangeReader.close).not.toHaveBeenCalled();
    gate.resolve();
    await Promise.all([closing, defragmenting]);
    expect(rangeReader.close).toHaveBeenCalledOnce();
    expect(await readAll((await machine.open()).scan(RECORDS))).toHaveLength(12);
  });
});

test("a collected file is closed before it is removed, and a file without garbage stays", async () => {
  const { machine, store, rangeReader } = await storeWithGarbage();
  const closed = Promise.withResolvers();
  rangeReader.closeFile.mockReturnValue(closed.promise);
  const defragmenting = store.compact();
  await settle();
  expect([rangeReader.closeFile.mock.calls, machine.valueFiles().has(FIRST_FILE)]).toEqual([[[FIRST_FILE]], true]);
  closed.resolve();
  await defragmenting;
  expect(Object.fromEntries(machine.valueFiles())).toEqual({
    [`${FOLDER}/000002.val`]: 2400,
    [`${FOLDER}/000003.val`]: 1200,
  });
});

test("a file that a scan still holds at the close is left for the next start", async () => {
  const { machine, store } = await storeWithGarbage();
  const scan = store.scan(RECORDS);
  await store.compact();
  await store.close();
  await scan.close();
  await settle();
  expect(machine.valueFiles().has(FIRST_FILE)).toBe(true);
  await machine.open();
  expect(machine.valueFiles().has(FIRST_FILE)).toBe(false);
});

test.each([
  ["a defragmentation", (store) => store.compact()],
  ["a request for space", (store) => store.reclaim(2400)],
])("%s deletes a dead file even on a full disk", async (_, collect) => {
  const { machine, store } = await storeWithGarbage();
  await remove(store, [2, 4, 6, 8]);
  machine.capacityBytes = machine.valueBytes();
  await collect(store);
  expect(machine.valueBytes()).toBe(2400);
});

/** The live records of the first file. */
const MOVED_BYTES = 4 * 300;

test.each([
  [MOVED_BYTES + 500, 3600],
  [MOVED_BYTES + 499, 4800],
])(
  "with %i free bytes, a defragmentation that must leave 500 ends with %i bytes of files",
  async (freeBytes, bytes) => {
    const { machine, store } = await storeWithGarbage({ limits: { ...LIMITS, minFreeBytes: 500 } });
    machine.capacityBytes = machine.valueBytes() + freeBytes;
    const isFull = await store.compact().then(
      () => false,
      (error) => error.isFull,
    );
    expect([machine.valueBytes(), isFull]).toEqual([bytes, bytes === 4800]);
  },
);

test.each([
  [2400, 3600],
  [2399, 4800],
])(
  "with %i free bytes, a request for space may take half, and ends with %i bytes of files",
  async (freeBytes, bytes) => {
    const { machine, store } = await storeWithGarbage();
    machine.capacityBytes = machine.valueBytes() + freeBytes;
    await store.reclaim(3000);
    expect(machine.valueBytes()).toBe(bytes);
  },
);

test("the background check needs a synced batch, garbage, and a chunk of changes since the last one", async () => {
  const freeBytes = vi.fn(async () => Infinity);
  const store = await new StoreMachine().open({ freeBytes, limits: { ...LIMITS, minGarbageBytes: 1e6 } });
  const checks = [];
  for (const write of [
    () => put(store, revisionsUpTo(8)),
    () => store.write([{ key: recordKey(1), value: undefined }], { sync: false }),
    () => put(store, [9], 10),
    () => put(store, [10], LIMITS.chunkBytes - 100),
    () => put(store, [11], 100),
  ]) {
    await write();
    await settle();
    checks.push(freeBytes.mock.calls.length);
  }
  expect(checks).toEqual([0, 0, 1, 1, 2]);
});

test("garbage that appears during a check is collected without another write", async () => {
  const freeBytes = Promise.withResolvers();
  const machine = new StoreMachine();
  const store = await machine.open({ freeBytes: () => freeBytes.promise, limits: { ...LIMITS, minGarbageBytes: 1e6 } });
  await put(store, revisionsUpTo(16));
  await remove(store, [1]);
  await settle();
  await remove(store, revisionsUpTo(8));
  freeBytes.resolve(Infinity);
  await settle();
  expect(machine.valueBytes()).toBe(2400);
});

test("a closed store refuses writes, and finishes those that it has accepted", async () => {
  const { machine, store } = await storeWithGarbage();
  const [accepted, closing] = [put(store, [17]), store.close()];
  await expect(put(store, [18])).rejects.toThrow("closed");
  await Promise.all([accepted, closing]);
  expect(await (await machine.open()).getMany([17, 18].map(recordKey))).toEqual([record(17), undefined]);
});
