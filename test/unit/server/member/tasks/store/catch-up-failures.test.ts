import { expect, test, vi } from "vitest";
import { rowKey } from "#/server/storage/backend/revision.ts";
import { encodeRecord } from "#/server/state/mvcc/record-codec.ts";
import { DiskError } from "#/server/lib/ports/disk-error.ts";
import { bytes, TestMachine } from "#/test/support/storage/test-machine.ts";
import { withUnreadableRecords } from "#/test/support/storage/unreadable-records.ts";
import { WatchedStore } from "./watched-store.ts";

const CLOSED = new DiskError("read", "store", new Error("closed"));

/** Returns a member that has written these keys from revision 2 on, and has their values only in its store. */
async function storeWith(keys) {
  const store = new WatchedStore();
  for (const key of keys) store.testMachine.put(key, "v");
  await store.flusher.flush();
  store.replica.machine.mvcc.clearCache();
  store.onFailure = vi.fn();
  return store;
}

/** Makes the record of a revision unreadable, and returns the intact store. */
function damage({ replica }, revision) {
  const { store } = replica;
  replica.store = withUnreadableRecords(store, [revision]);
  return store;
}

/** Watches from revision 2 on. `seen` lists the revisions that arrive, and the reason if the watch ends. */
function watch({ watchers }, key, rangeEnd = "") {
  const seen = [];
  const sink = {
    isReady: () => true,
    deliver: (_, revision) => seen.push(revision) > 0,
    onUnreadable: () => seen.push("unreadable"),
  };
  const handle = watchers.add({ key: bytes(key), rangeEnd: bytes(rangeEnd), noPut: false, noDelete: false }, 2, sink);
  return { seen, sink, handle };
}

test("an unreadable record that no peer has ends only the watches that need it", async () => {
  const store = await storeWith(["a", "b", "a"]);
  damage(store, 3);
  const watches = [watch(store, "b"), watch(store, "a"), watch(store, "b", "c")];
  await store.catchUp();
  for (const key of ["a", "b"]) store.testMachine.put(key, "later");
  expect(watches.map(({ seen }) => seen)).toEqual([["unreadable"], [2, 4, 5], ["unreadable"]]);
  expect(store.onFailure).not.toHaveBeenCalled();
});

test("the only watch ends at an unreadable record that no peer has, and the member keeps running", async () => {
  const store = await storeWith(["a", "a"]);
  damage(store, 2);
  const { seen } = watch(store, "a");
  await store.catchUp();
  expect(seen).toEqual(["unreadable"]);
  expect(store.onFailure).not.toHaveBeenCalled();
});

test("a watcher gets an unreadable record from a peer", async () => {
  const store = await storeWith(["a", "b", "a"]);
  const intact = damage(store, 3);
  store.peerRecord = async (_, revision) => (await intact.getMany([rowKey(revision)]))[0];
  const { seen } = watch(store, "a", "c");
  await store.catchUp();
  expect(seen).toEqual([2, 3, 4]);
});

test("a watcher that has passed an unreadable record also gets the history that lies far beyond it", async () => {
  const rows = Object.entries({ a: 2, b: 3, c: 20_000 }).map(([key, main]) => [
    rowKey({ main, sub: 0, isTombstone: false }),
    encodeRecord(bytes(key), bytes("v"), { createRevision: main, modRevision: main, version: 1, lease: 0n }),
  ]);
  const store = await storeWith([]);
  await store.replica.store.write(
    rows.map(([key, value]) => ({ key, value })),
    { sync: true },
  );
  await store.flusher.runWithoutFlushing(
    async () => void (store.replica.machine = new TestMachine({ valueCacheBytes: 0 }, rows).machine),
  );
  damage(store, 3);
  const watches = [watch(store, "b"), watch(store, "c")];
  await store.catchUp();
  expect(watches.map(({ seen }) => seen)).toEqual([["unreadable"], [20_000]]);
});

test("another failure while a watcher reads around an unreadable record is fatal, and is not blamed on that record", async () => {
  const store = await storeWith(["a", "a"]);
  vi.spyOn(damage(store, 2), "getMany").mockRejectedValue(CLOSED);
  const { seen } = watch(store, "a", "b");
  await expect.poll(() => store.onFailure.mock.calls, { interval: 1 }).toEqual([[CLOSED]]);
  expect(seen).toEqual([]);
});

test("a watcher continues in the new store if a snapshot closes the one that it reads", async () => {
  const [store, installed] = [await storeWith(["a", "a"]), await storeWith(["a", "a", "a"])];
  const fail = async () => {
    await store.flusher.runWithoutFlushing(async () => void Object.assign(store.replica, installed.replica));
    store.watchers.onReplicaReplaced(3);
    throw CLOSED;
  };
  Object.assign(store.replica.store, { getMany: fail, scan: () => ({ next: fail, close: async () => {} }) });
  const { seen } = watch(store, "a");
  await store.catchUp();
  expect([seen, store.onFailure.mock.calls]).toEqual([[2, 3, 4], []]);
});

test.each([
  ["is not fatal during a shutdown", true, []],
  ["is fatal at any other time", false, [[CLOSED]]],
])("a store that closes under a watcher %s", async (_, isStopping, failures) => {
  const store = await storeWith(["a", "a"]);
  if (isStopping) await store.flusher.stop();
  const fail = vi.fn(() => Promise.reject(CLOSED));
  Object.assign(store.replica.store, { getMany: fail, scan: () => ({ next: fail, close: async () => {} }) });
  const { handle } = watch(store, "a");
  for (let iteration = 0; iteration < 10; iteration++) await new Promise(setImmediate);
  handle.remove();
  expect(fail).toHaveBeenCalled();
  expect(store.onFailure.mock.calls).toEqual(failures);
});

test("a watcher catches up with more unflushed history than one pass takes from the write buffer", async () => {
  const store = await storeWith([]);
  const success = Array.from({ length: 5001 }, (_, n) => ({
    request: { case: "requestPut", value: { key: bytes(String(n)) } },
  }));
  store.testMachine.apply({ txn: { success } });
  const { seen } = watch(store, "7");
  await store.catchUp();
  expect([seen, store.flusher.flushedRevision]).toEqual([[2], 2]);
});

test("a watcher that is removed while it receives history gets no further call", async () => {
  const store = await storeWith(["a", "a"]);
  const { sink, handle } = watch(store, "a");
  const calls = [];
  sink.onCatchUpPass = (state) => calls.push(state);
  sink.deliver = () => {
    calls.splice(0, Infinity, "delivered");
    handle.remove();
    return false;
  };
  await store.catchUp();
  expect(calls).toEqual(["delivered"]);
});
