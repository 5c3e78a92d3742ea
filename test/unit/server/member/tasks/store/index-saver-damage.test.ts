import { expect, test } from "vitest";
import { usableSavedIndex } from "#/server/storage/backend/saved-index.ts";
import { IndexSaver } from "#/server/member/tasks/store/index-saver.ts";
import { SLICED_WORK } from "#/server/lib/scheduling/limits.ts";
import { WorkQueue } from "#/server/lib/scheduling/work-queue.ts";
import { silentLogger } from "#/test/support/network/peer-member.ts";
import { WatchedStore } from "./watched-store.ts";

/** Sets up a member at revision 3, whose index is too small to be saved unless a record is unreadable. */
function setUp(lastDamagedRevision) {
  const { testMachine: member, replica, flusher, clock } = new WatchedStore();
  for (const key of ["a", "b"]) member.put(key, "v");
  const knownDamage = { damage: [], lastDamagedRevision };
  const saver = new IndexSaver({
    replica,
    flusher,
    clock,
    knownDamage,
    workQueue: new WorkQueue(clock, SLICED_WORK),
    logger: silentLogger,
    minRecords: 1000,
    onFailure: expect.unreachable,
  });
  const savedRevision = async () => (await usableSavedIndex(replica.store))?.revision;
  const saveIfDue = async () => {
    saver.saveIfDue();
    for (let iteration = 0; iteration < 20; iteration++) await new Promise(setImmediate);
    return savedRevision();
  };
  return { member, clock, knownDamage, saver, savedRevision, saveIfDue };
}

test.each([
  ["saves a small index if a record is unreadable", 2, 3],
  ["does not save it otherwise", 0, undefined],
])("a member that stops %s", async (_, lastDamagedRevision, expected) => {
  const { saver, savedRevision } = setUp(lastDamagedRevision);
  await saver.stop();
  expect(await savedRevision()).toBe(expected);
});

test("a member with an unreadable record finishes the running save before it stops", async () => {
  const { saver, savedRevision } = setUp(2);
  saver.saveIfDue();
  await saver.stop();
  expect(await savedRevision()).toBe(3);
});

test("an index that covers the unreadable record is not saved again for later writes", async () => {
  const { member, clock, saver, savedRevision, saveIfDue } = setUp(3);
  expect(await saveIfDue()).toBe(3);
  member.put("c", "v");
  clock.advance(60_000);
  expect(await saveIfDue()).toBe(3);
  await saver.stop();
  expect(await savedRevision()).toBe(3);
});

test("an unreadable record that the saved index lacks causes a save, at most once a second", async () => {
  const { member, clock, knownDamage, saveIfDue } = setUp(2);
  await saveIfDue();
  knownDamage.lastDamagedRevision = member.put("c", "v").revision;
  clock.advance(999);
  expect(await saveIfDue()).toBe(3);
  clock.advance(1);
  expect(await saveIfDue()).toBe(4);
});

test("a member with an unreadable record replaces a saved index that a compaction has made obsolete", async () => {
  const { member, saver, savedRevision, saveIfDue } = setUp(2);
  await saveIfDue();
  for (const value of ["1", "2"]) member.put("b", value);
  member.compact(5);
  await saver.stop();
  expect(await savedRevision()).toBe(5);
});
