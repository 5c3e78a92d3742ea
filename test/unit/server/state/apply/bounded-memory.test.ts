import { expect, test } from "vitest";
import { Compare_CompareResult as Result, Compare_CompareTarget as Target } from "#/server/lib/proto/gen/rpc_pb.js";
import { stagedBytes } from "#/server/lib/memory/limits.ts";
import { collectGarbage } from "#/test/support/harness/collect-garbage.ts";
import { bytes, TestMachine, text } from "#/test/support/storage/test-machine.ts";

const MB = 1_000_000;
const PIECE_BYTES = MB;
const ALL = { key: bytes("k"), rangeEnd: bytes("l") };
const LEASE = 7n;

const op = (kind, value) => ({ request: { case: `request${kind}`, value } });
const nthKey = (n) => bytes(`k${String(n).padStart(6, "0")}`);

function memberWith(keys, valueBytes, options = {}) {
  const member = new TestMachine({ pieceBytes: PIECE_BYTES, ...options });
  member.apply({ leaseGrant: { ID: LEASE, TTL: 60n } });
  const value = new Uint8Array(valueBytes).fill(1);
  member.apply({
    txn: { success: Array.from({ length: keys }, (_, n) => op("Put", { key: nthKey(n), value, lease: LEASE })) },
  });
  member.flush();
  return member;
}

/** Applies an entry, and returns the most that it has fetched at once, or has had in the write buffer. */
function applyMeasured(member, request) {
  const { buffer, mvcc, lessor } = member.machine;
  const [revision, leasedKeys] = [mvcc.currentRevision, lessor.keyCountOf(LEASE)];
  const applying = member.begin(request);
  let peakBytes = 0;
  for (let step = applying.next(); ;) {
    peakBytes = Math.max(peakBytes, stagedBytes(buffer.activeRows, buffer.bytes));
    if (step.done) return { outcome: step.value, peakBytes };
    expect([mvcc.currentRevision, lessor.isChanging || lessor.keyCountOf(LEASE) === leasedKeys]).toEqual([
      revision,
      true,
    ]);
    if (member.machine.needsFlush) member.flush();
    const records = typeof step.value === "object" ? step.value.map((each) => member.fetch(each)) : undefined;
    peakBytes = Math.max(peakBytes, records?.reduce((sum, { length }) => sum + length, 0) ?? 0);
    step = applying.next(records);
  }
}

const keptValues = (from, count) =>
  Array.from({ length: count }, (_, n) => op("Put", { key: nthKey(from + n), ignoreValue: true, ignoreLease: true }));
const compareOf = (target, targetUnion) => ({
  txn: {
    compare: [{ ...ALL, result: Result.NOT_EQUAL, target, targetUnion }],
    success: [op("Put", { key: bytes("x") })],
  },
});

test.each([
  ["a compare of values", 128, 200_000, compareOf(Target.VALUE, { case: "value", value: bytes("?") }), 1],
  ["a compare of leases", 128, 200_000, compareOf(Target.LEASE, { case: "lease", value: 1n }), 1],
  ["puts that keep their values", 128, 200_000, { txn: { success: keptValues(0, 128) } }, 128],
  [
    "nested puts that keep small values",
    2048,
    1500,
    { txn: { success: Array.from({ length: 32 }, (_, n) => op("Txn", { success: keptValues(64 * n, 64) })) } },
    2048,
  ],
  ["a deletion", 12_000, 0, { deleteRange: ALL }, 12_000],
  [
    "a deletion in a transaction",
    12_000,
    0,
    { txn: { success: [op("DeleteRange", { ...ALL, prevKv: true })] } },
    12_000,
  ],
  ["a revocation", 12_000, 0, { leaseRevoke: { ID: LEASE } }, 12_000],
])(
  "applying %s holds a few megabytes at a time, and shows nothing until its end",
  (_, keys, valueBytes, request, changes) => {
    const member = memberWith(keys, valueBytes);
    const { outcome, peakBytes } = applyMeasured(member, request);
    expect([outcome.fault, outcome.piecedChanges?.count ?? outcome.changes.length]).toEqual([undefined, changes]);
    expect(peakBytes).toBeLessThan(5 * MB);
    const left = valueBytes === 0 ? 0 : keys;
    const { kvs } = member.restarted().range(ALL);
    expect([kvs.length, member.machine.lessor.keyCountOf(LEASE)]).toEqual([left, left]);
    expect(kvs.every(({ value, lease }) => value.length === valueBytes && lease === LEASE)).toBe(true);
  },
);

test("applying a transaction plans none of its ranges, and its response reserves what it plans", () => {
  const member = memberWith(12_000, 0);
  const ranges = Array.from({ length: 100 }, () => op("Range", ALL));
  const applying = member.begin({ txn: { success: [op("Put", { key: bytes("x") }), ...ranges] } });
  const { done, value } = applying.next();
  expect(done).toBe(true);
  expect(value.response.make().next().value).toBeGreaterThan(100_000);
});

test("puts that keep their values fetch them together, and each gets its own", () => {
  const member = new TestMachine();
  const values = Array.from({ length: 100 }, (_, n) => String(n).repeat(5000));
  for (const [n, value] of values.entries()) member.put(text(nthKey(n)), value);
  member.flush();
  const applying = member.begin({ txn: { success: keptValues(0, 100).toReversed() } });
  let fetches = 0;
  for (let step = applying.next(); !step.done; step = applying.next(step.value?.map((each) => member.fetch(each))))
    if (step.value) fetches++;
  expect([fetches, member.range(ALL).kvs.map(({ value }) => text(value))]).toEqual([1, values]);
});

test.each([
  ["a put", { put: { key: nthKey(0), ignoreValue: true, prevKv: true } }],
  ["a transaction", { txn: { success: [...keptValues(0, 2), op("Range", ALL)] } }],
  ["a nested transaction", { txn: { success: [op("Txn", { success: keptValues(0, 2) })] } }],
  ["a compare", compareOf(Target.VALUE, { case: "value", value: bytes("?") })],
])("the waiting response of %s keeps none of the records that its entry has fetched", async (_, request) => {
  const member = memberWith(2, 200_000, { valueCacheBytes: 0 });
  const fetched = [];
  const fetchCopy = (revision) => {
    const record = member.fetch(revision).slice();
    fetched.push(new WeakRef(record));
    return record;
  };
  const apply = () => {
    const applying = member.begin(request);
    let step = applying.next();
    while (!step.done) step = applying.next(typeof step.value === "object" ? step.value.map(fetchCopy) : undefined);
    return step.value.response;
  };
  const response = apply();
  await collectGarbage();
  expect(fetched.length).toBeGreaterThan(0);
  expect([fetched.filter((record) => record.deref()).length, "make" in response]).toEqual([0, true]);
});

test("an entry that rewrites more than the value cache holds leaves the other records in it", () => {
  const member = memberWith(128, 200_000, { valueCacheBytes: 16 * MB });
  const { version } = member.put("hot", "value").changes[0];
  member.flush();
  member.apply({ txn: { success: keptValues(0, 128) } });
  expect(member.machine.mvcc.peek(version)).toBeDefined();
});

test("whole entries are flushed once their rows take as much memory as a piece", () => {
  const member = new TestMachine({ pieceBytes: stagedBytes(100, 0) });
  member.flush();
  const needs = Array.from({ length: 100 }, (_, n) => member.put(String(n), "") && member.machine.needsFlush);
  expect(needs.indexOf(true)).toBe(99);
});

test("an entry that fails after its first piece cannot be skipped, and no other is applied", () => {
  const member = memberWith(128, 200_000);
  const applying = member.begin({ txn: { success: keptValues(0, 128) } });
  for (let step = applying.next(); !member.machine.mvcc.hasUnfinishedRevision;)
    step = applying.next(step.value?.map((each) => member.fetch(each)));
  expect(() => applying.throw(new RangeError("a bug"))).toThrow(RangeError);
  expect(() => member.put("key", "")).toThrow("runs to its end");
});
