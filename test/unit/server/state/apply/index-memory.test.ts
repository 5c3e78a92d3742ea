import { expect, test } from "vitest";
import type { Outcome } from "#/server/state/apply/outcome.ts";
import { StateMachine } from "#/server/state/apply/state-machine.ts";
import { runToCompletion } from "#/server/lib/base/slices.ts";
import { ApplyEffects } from "#/server/member/tasks/apply-effects.ts";
import { SpaceAlarm } from "#/server/member/tasks/space-alarm.ts";
import { loadStore } from "#/server/member/data-dir/store/load-store.ts";
import { MemoryStore } from "#/test/support/storage/memory-store.ts";
import { bytes, MACHINE_OPTIONS, TestMachine } from "#/test/support/storage/test-machine.ts";

/** A small data memory limit. The key index and the leases may use a fixed share of it. */
const SMALL_MEMORY = { dataMemoryBytes: 128 * 1024 };

function nthKey(n: number): string {
  return String(n).padStart(5, "0");
}

function exceedsQuota({ applyEvents }: Outcome): boolean {
  return applyEvents.some(({ kind }) => kind === "quota-exceeded");
}

/** Returns a machine with `keys` keys, written without a quota check. */
function filledMachine(keys: number): TestMachine {
  const member = new TestMachine(SMALL_MEMORY);
  const txn = member.machine.mvcc.beginWrite();
  for (let n = 0; n < keys; n++) txn.put(bytes(nthKey(n)), new Uint8Array(), 0n);
  const slices = member.machine.mvcc.commit(txn);
  if (slices) runToCompletion(slices);
  return member;
}

test.each([
  ["keys", 820, (member: TestMachine, n: number) => member.put(nthKey(n), "")],
  ["long keys", 66, (member: TestMachine, n: number) => member.put(nthKey(n).padEnd(1000), "")],
  ["versions", 3280, (member: TestMachine) => member.put("key", "")],
  ["leases", 280, (member: TestMachine, n: number) => member.apply({ leaseGrant: { ID: BigInt(n + 1), TTL: 9n } })],
])("without a quota, %s reach the memory limit within %i writes", (_, maxWrites, write) => {
  const member = new TestMachine(SMALL_MEMORY);
  let n = 0;
  while (n < maxWrites && !exceedsQuota(write(member, n))) n++;
  expect(n).toBeGreaterThan(maxWrites / 4);
  expect(exceedsQuota(write(member, n + 1))).toBe(true);
});

test("deleting and compacting free all memory, and writes succeed again", () => {
  const member = filledMachine(5000);
  member.apply({ leaseGrant: { ID: 1n, TTL: 9n } });
  expect(exceedsQuota(member.put("leased", "", 1n))).toBe(true);
  expect(member.delete("0", "9").fault).toBeUndefined();
  member.compact(member.apply({ leaseRevoke: { ID: 1n } }).revision);
  expect(member.machine.lessor.memory.bytes).toBe(0);
  member.machine.mvcc.index.compact("", Infinity, 10, []);
  expect(member.machine.indexMemory.usedBytes).toBe(new TestMachine().machine.indexMemory.usedBytes);
  expect(exceedsQuota(member.put("key", ""))).toBe(false);
});

test("deleting scattered keys frees memory, and the other keys keep their history", () => {
  const member = filledMachine(2000);
  const before = member.machine.mvcc.index.bytes;
  for (let n = 0; n < 2000; n += 10) member.delete(nthKey(n + 1), nthKey(n + 10));
  const { revision } = member.put(nthKey(500), "old");
  member.delete(nthKey(500));
  member.compact(revision);
  expect(member.machine.mvcc.index.bytes).toBeLessThan(before / 3);
  expect(member.machine.mvcc.keyCount).toBe(199);
  const { kvs } = member.range({ key: bytes("0"), rangeEnd: bytes("9"), revision: BigInt(revision) });
  expect(kvs.map(({ key }) => key)).toEqual(Array.from({ length: 200 }, (_, n) => bytes(nthKey(10 * n))));
});

test("the cause of the alarm is logged once, and stored until the alarm is disarmed", () => {
  const member = filledMachine(1000);
  const warnings: string[] = [];
  const logger = { warn: (message: string) => warnings.push(message) };
  const spaceAlarm = new SpaceAlarm({
    selfId: 1n,
    replica: member,
    logger,
    flusher: { flushForRequest: async () => member.flush() },
    propose: async (command: never) => member.apply(command),
  } as never);
  const effects = new ApplyEffects({ selfId: 1n, replica: member, spaceAlarm, logger } as never);
  effects.onApplyEvents(member.put("key", "").applyEvents);
  spaceAlarm.onExceeded(1, true);
  expect(warnings).toEqual([expect.stringContaining("memory")]);
  expect(member.restarted().machine.indexMemory.hasCausedNoSpaceAlarm).toBe(true);
  effects.onApplyEvents(member.apply({ alarm: { action: 2, memberID: 1n, alarm: 1 } }).applyEvents);
  expect(member.restarted().machine.indexMemory.hasCausedNoSpaceAlarm).toBe(false);
});

test("a store that exceeds the memory limit still loads, but a far larger one fails with advice to raise the limit", async () => {
  const store = new MemoryStore();
  await store.write(
    filledMachine(2000)
      .rows()
      .map(([key, value]) => ({ key, value })),
    { sync: false },
  );
  const machine = new StateMachine({ ...MACHINE_OPTIONS, ...SMALL_MEMORY });
  await loadStore(store, machine);
  expect(machine.indexMemory.isFull).toBe(true);
  const smaller = new StateMachine({ ...MACHINE_OPTIONS, dataMemoryBytes: 32 * 1024 });
  await expect(loadStore(store, smaller)).rejects.toThrow("raise its memory limit");
});
