import { expect, test, vi } from "vitest";
import { rowKey } from "#/server/storage/backend/revision.ts";
import { crc32c } from "#/server/lib/base/crc32c.ts";
import { Pins } from "#/server/lib/base/pins.ts";
import { encodeRecord } from "#/server/state/mvcc/record-codec.ts";
import { DamageError } from "#/server/lib/ports/damage-error.ts";
import { DiskError } from "#/server/lib/ports/disk-error.ts";
import { PeerCallError } from "#/server/lib/ports/peer-call-error.ts";
import { RecordSource } from "#/server/member/tasks/store/record-source.ts";
import { StoreFlusher } from "#/server/member/tasks/store/store-flusher.ts";
import { MemoryStore } from "#/test/support/storage/memory-store.ts";
import { bytes, TestMachine } from "#/test/support/storage/test-machine.ts";
import { recordSource, withUnreadableRecords } from "#/test/support/storage/unreadable-records.ts";
import { ManualClock } from "#/test/support/time/manual-clock.ts";

const revision = (main: number) => ({ main, sub: 0, isTombstone: main === 4 });
const ALL = [2, 3, 4].map(revision);
const recordOf = (key: string, value: string, fields = {}) =>
  encodeRecord(bytes(key), bytes(value), { createRevision: 2, modRevision: 2, version: 1, lease: 0n, ...fields });
const sends = (record: Uint8Array) => () => Promise.resolve(record);
const fails = () => Promise.reject(new PeerCallError("HTTP status 404"));

/** The store has puts of `a` and `b`, and a deletion of `a`. */
async function setUp() {
  const member = new TestMachine({ valueCacheBytes: 0 });
  member.put("a", "right");
  member.put("b", "other");
  member.delete("a", "");
  const store = new MemoryStore();
  const replica = { machine: member.machine, store, storeFolder: "", confState: undefined };
  await new StoreFlusher(replica, new ManualClock(), expect.unreachable).flush();
  member.machine.mvcc.clearCache();
  const intact = vi.fn(async (_, wanted) => (await store.getMany([rowKey(wanted)]))[0]);
  return { member, replica, store, intact, stored: await store.getMany(ALL.map(rowKey)) };
}

test("only the unreadable records come from a peer, and the peer that had the last one is asked first", async () => {
  const { replica, store, intact, stored } = await setUp();
  const lacking = vi.fn(fails);
  const source = recordSource(replica, lacking, intact);
  for (const main of [2, 4]) expect(await source.read(withUnreadableRecords(store, [main]), ALL)).toEqual(stored);
  expect([lacking.mock.calls.length, intact.mock.calls.map(([, { main }]) => main)]).toEqual([1, [2, 4]]);
});

test.each([
  ["key", recordOf("b", "right")],
  ["length", recordOf("a", "longer")],
  ["revision", recordOf("a", "right", { modRevision: 3 })],
  ["create revision", recordOf("a", "right", { createRevision: 1 })],
  ["version", recordOf("a", "right", { version: 2 })],
  ["encoding", Uint8Array.of(0x0a, 0x7f)],
])("a peer's record with a wrong %s is not used", async (_, wrong) => {
  const { replica, store, intact, stored } = await setUp();
  const damaged = withUnreadableRecords(store, [2]);
  await expect(recordSource(replica, sends(wrong)).read(damaged, ALL)).rejects.toThrow(DamageError);
  expect(await recordSource(replica, sends(wrong), intact).read(damaged, ALL)).toEqual(stored);
});

test("a peer's record must have the checksum that the store knows", async () => {
  const { replica, store, intact, stored } = await setUp();
  const damaged = withUnreadableRecords(store, [2], crc32c(stored[0]));
  expect(await recordSource(replica, sends(recordOf("a", "wrong")), intact).read(damaged, ALL)).toEqual(stored);
});

test("a peer that is not connected is not asked, because its history may differ", async () => {
  const { replica, store, intact } = await setUp();
  const members = new Map([[2n, { activeSinceMs: undefined }]]);
  const clusterProgress = async () => ({ members });
  const source = new RecordSource({
    selfId: 1n,
    replica,
    pins: new Pins(),
    calls: { record: intact },
    clusterProgress,
  });
  await expect(source.read(withUnreadableRecords(store, [2]), ALL)).rejects.toThrow(DamageError);
});

test("a peer gets stored and buffered records, but none that this member would have to request itself", async () => {
  const { member, replica, store, intact, stored } = await setUp();
  const source = recordSource({ ...replica, store: withUnreadableRecords(store, [2]) }, intact);
  member.put("c", "new");
  const buffered = recordOf("c", "new", { createRevision: 5, modRevision: 5 });
  const records = await Promise.all([2, 3, 5, 6].map((main) => source.readForPeer(revision(main))));
  expect(records).toEqual([undefined, stored[1], buffered, undefined]);
});

test("no peer is asked if the store fails for another reason after it has met an unreadable record", async () => {
  const { replica, store, intact } = await setUp();
  const damaged = withUnreadableRecords(store, [2]);
  const error = new DiskError("read", "store", new Error("closed"));
  vi.spyOn(store, "getMany").mockRejectedValue(error);
  await expect(recordSource(replica, intact).read(damaged, ALL)).rejects.toBe(error);
  expect(intact.mock.calls.filter(([, { main }]) => main !== 2)).toEqual([]);
});

test("a bug is not mistaken for a record that this member or a peer lacks", async () => {
  const { replica, store, intact } = await setUp();
  const bug = new TypeError("a bug");
  const source = recordSource(replica, () => Promise.reject(bug), intact);
  await expect(source.read(withUnreadableRecords(store, [2]), ALL)).rejects.toBe(bug);
  vi.spyOn(store, "getMany").mockRejectedValue(bug);
  await expect(source.readForPeer(revision(2))).rejects.toBe(bug);
});
