import { create } from "@bufbuild/protobuf";
import { expect, test } from "vitest";
import { checkDeletionSize, deletesRange } from "../../../server/apply/deletion-size.ts";
import { StateMachine } from "../../../server/apply/state-machine.ts";
import { runToCompletion } from "../../../server/base/slices.ts";
import { ValueCache } from "../../../server/mvcc/value-cache.ts";
import { TxnRequestSchema } from "../../../server/proto/gen/rpc_pb.js";
import { ApplyEffects } from "../../../server/replica/apply-effects.ts";
import { SpaceAlarm } from "../../../server/replica/space-alarm.ts";
import { loadStore } from "../../../server/data-dir/store/load-store.ts";
import { MemoryStore } from "../../support/memory-store.ts";
import { bytes, MACHINE_OPTIONS, TestMachine } from "../../support/test-machine.ts";

const SMALL = { dataMemoryBytes: 128 * 1024 };

function keyOf(n: number): string {
  return String(n).padStart(5, "0");
}

/** A machine with so many keys, written without a look at the quota. */
function filled(keys: number, dataMemoryBytes = SMALL.dataMemoryBytes): TestMachine {
  const m = new TestMachine({ dataMemoryBytes });
  const txn = m.machine.mvcc.beginWrite();
  for (let n = 0; n < keys; n++) txn.put(bytes(keyOf(n)), new Uint8Array(), 0n);
  const slices = m.machine.mvcc.commit(txn);
  if (slices) runToCompletion(slices);
  return m;
}

test.each([
  ["keys", 820, (m: TestMachine, n: number) => m.put(keyOf(n), "")],
  ["long keys", 66, (m: TestMachine, n: number) => m.put(keyOf(n).padEnd(1000), "")],
  ["versions", 3280, (m: TestMachine) => m.put("key", "")],
  ["leases", 280, (m: TestMachine, n: number) => m.apply({ leaseGrant: { ID: BigInt(n + 1), TTL: 9n } })],
])("without a quota, %s fill the memory within %i writes", (_, most, write) => {
  const m = new TestMachine(SMALL);
  let n = 0;
  while (n < most && write(m, n).fault === undefined) n++;
  expect(n).toBeGreaterThan(most / 4);
  expect(write(m, n + 1)).toMatchObject({
    fault: "no-space",
    facts: expect.arrayContaining([expect.objectContaining({ kind: "quota-exceeded" })]),
  });
});

test("deleting and compacting give all memory back, and writes work again", () => {
  const m = filled(5000);
  m.apply({ leaseGrant: { ID: 1n, TTL: 9n } });
  expect(m.put("leased", "", 1n).fault).toBe("no-space");
  expect(m.delete("0", "9").fault).toBeUndefined();
  m.compact(m.apply({ leaseRevoke: { ID: 1n } }).revision);
  expect(m.machine.lessor.memory.bytes).toBe(0);
  m.machine.mvcc.index.compact("", Infinity, 10, []);
  expect(m.machine.indexMemory.bytes).toBe(new TestMachine().machine.indexMemory.bytes);
  expect(m.put("key", "").fault).toBeUndefined();
});

test("deleting scattered keys frees memory, and the other keys keep their history", () => {
  const m = filled(2000);
  const before = m.machine.mvcc.index.bytes;
  for (let n = 0; n < 2000; n += 10) m.delete(keyOf(n + 1), keyOf(n + 10));
  const { revision } = m.put(keyOf(500), "old");
  m.delete(keyOf(500));
  m.compact(revision);
  expect(m.machine.mvcc.index.bytes).toBeLessThan(before / 3);
  expect(m.machine.mvcc.keyCount).toBe(199);
  const { kvs } = m.range({ key: bytes("0"), rangeEnd: bytes("9"), revision: BigInt(revision) });
  expect(kvs.map(({ key }) => key)).toEqual(Array.from({ length: 200 }, (_, n) => bytes(keyOf(10 * n))));
});

test("a large lease reserves the memory for its revocation", () => {
  const { lessor, indexMemory } = new TestMachine().machine;
  const empty = indexMemory.bytes;
  lessor.grant(1n, 9, 0);
  for (let n = 0; n < 20_000; n++) lessor.attach(keyOf(n), 1n);
  expect(indexMemory.bytes).toBeGreaterThan(2 * lessor.memory.bytes);
  lessor.revoke(1n);
  expect(indexMemory.bytes).toBe(empty);
});

test("the cause of the alarm is logged once, and stored until the alarm is disarmed", () => {
  const m = filled(1000);
  const warnings: string[] = [];
  const logger = { warn: (message: string) => warnings.push(message) };
  const spaceAlarm = new SpaceAlarm({
    selfId: 1n,
    replica: m,
    logger,
    flusher: { flushForRequest: async () => m.flush() },
    propose: async (command: never) => m.apply(command),
  } as never);
  const reactions = new ApplyEffects({ selfId: 1n, replica: m, spaceAlarm } as never);
  reactions.onFacts(m.put("key", "").facts);
  spaceAlarm.onExceeded(1, true);
  expect(warnings).toEqual([expect.stringContaining("memory")]);
  expect(m.restarted().machine.indexMemory.hasCausedAlarm).toBe(true);
  reactions.onFacts(m.apply({ alarm: { action: 2, memberID: 1n, alarm: 1 } }).facts);
  expect(m.restarted().machine.indexMemory.hasCausedAlarm).toBe(false);
});

function deletion(from: number, to: number) {
  const value = { key: bytes(keyOf(from)), rangeEnd: bytes(keyOf(to)) };
  return { request: { case: "requestDeleteRange" as const, value } };
}

test("deletions are refused if those of one branch do not fit in memory together", () => {
  const m = filled(8000);
  const [first, second] = [deletion(0, 4000), deletion(4000, 8000)];
  runToCompletion(checkDeletionSize(m.machine, create(TxnRequestSchema, { success: [first], failure: [second] })));
  const both = create(TxnRequestSchema, {
    failure: [{ request: { case: "requestTxn", value: { success: [first, second] } } }],
  });
  expect(deletesRange(both)).toBe(true);
  expect(() => runToCompletion(checkDeletionSize(m.machine, both))).toThrow("deletion-too-large");
  m.delete(keyOf(0), keyOf(4000));
  expect(() => runToCompletion(checkDeletionSize(m.machine, both))).not.toThrow();
});

test("applying waits for the flush of a large revision only if memory is short", () => {
  expect(
    [filled(8000), filled(100), filled(8000, 2 ** 28)].map(({ machine }) => machine.indexMemory.needsFlush),
  ).toEqual([true, false, false]);
});

test.each([
  [100, 1],
  [1000, 1 / 8],
])("beside %i keys, the value cache may use %d of its limit", (keys, share) => {
  const { indexMemory } = filled(keys).machine;
  const cache = new ValueCache(80_000, () => indexMemory.cacheShare);
  for (let main = 1; main < 1000; main++) if (!cache.get(main, 0)) cache.setFetched(main, 0, new Uint8Array(100));
  expect(cache.bytes).toBeLessThanOrEqual(80_000 * share);
  expect(cache.bytes).toBeGreaterThan(39_000 * share);
});

test("a store that is over the limit loads, and one that cannot fit is refused with the remedy", async () => {
  const store = new MemoryStore();
  await store.write(
    filled(2000)
      .rows()
      .map(([key, value]) => ({ key, value })),
    { sync: false },
  );
  const machine = new StateMachine({ ...MACHINE_OPTIONS, ...SMALL });
  await loadStore(store, machine);
  expect(machine.indexMemory.isFull).toBe(true);
  const smaller = new StateMachine({ ...MACHINE_OPTIONS, dataMemoryBytes: 32 * 1024 });
  await expect(loadStore(store, smaller)).rejects.toThrow("raise its memory limit");
});
