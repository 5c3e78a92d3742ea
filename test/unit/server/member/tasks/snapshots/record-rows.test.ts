import { expect, test, vi } from "vitest";
import { decodeRevision, rowKey } from "#/server/storage/backend/revision.ts";
import { DamageError } from "#/server/lib/ports/damage-error.ts";
import { RecordRows } from "#/server/member/tasks/snapshots/record-rows.ts";
import { SLICED_WORK } from "#/server/lib/scheduling/limits.ts";
import { WorkQueue } from "#/server/lib/scheduling/work-queue.ts";
import { recordSource, withUnreadableRecords } from "#/test/support/storage/unreadable-records.ts";
import { WatchedStore } from "../store/watched-store.ts";

/** The store has the revisions 2 to 4. Revision 3 is unreadable, and a peer has it. */
async function setUp() {
  const { testMachine, replica, flusher, clock } = new WatchedStore();
  for (const key of ["a", "b", "c"]) testMachine.put(key, "v");
  await flusher.flush();
  const options = {
    store: withUnreadableRecords(replica.store, [3]),
    index: replica.machine.mvcc.index,
    lastRevision: 4,
    isIndexUnchanged: () => true,
    records: recordSource(replica, async (_, revision) => (await replica.store.getMany([rowKey(revision)]))[0]),
    workQueue: new WorkQueue(clock, SLICED_WORK),
  };
  return { options, store: replica.store };
}

async function revisionsOf(recordRows) {
  const revisions = [];
  for await (const rows of recordRows.read(1, {})) revisions.push(...rows.map(([key]) => decodeRevision(key, 1).main));
  return revisions;
}

test("a snapshot gets each record once and in order, although one comes from a peer", async () => {
  const { options } = await setUp();
  expect(await revisionsOf(new RecordRows(options))).toEqual([2, 3, 4]);
});

test("a snapshot fails at an unreadable record if a compaction has changed the key index", async () => {
  const { options } = await setUp();
  await expect(revisionsOf(new RecordRows({ ...options, isIndexUnchanged: () => false }))).rejects.toThrow(DamageError);
});

test("a snapshot fails if a compaction has deleted a record that follows an unreadable one", async () => {
  const { options, store } = await setUp();
  const recordRows = new RecordRows(options);
  await store.write([{ key: rowKey({ main: 4, sub: 0, isTombstone: false }), value: undefined }], { sync: true });
  await expect(revisionsOf(recordRows)).rejects.toThrow(DamageError);
});

test("a snapshot does not read around a failure other than unreadable data", async () => {
  const { options, store } = await setUp();
  const error = new Error("the store has closed");
  vi.spyOn(store, "scan").mockReturnValue({ next: () => Promise.reject(error), rewind: () => {} });
  await expect(revisionsOf(new RecordRows({ ...options, store }))).rejects.toBe(error);
});
