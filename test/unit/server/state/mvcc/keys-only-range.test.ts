import { create, fromBinary } from "@bufbuild/protobuf";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { isIndexOnly, readKeysOnly } from "#/server/state/mvcc/keys-only-range.ts";
import { readRange } from "#/server/state/mvcc/range-wire-response.ts";
import { RangeRequestSchema, RangeResponseSchema } from "#/server/lib/proto/gen/rpc_pb.js";
import { bytes, TestMachine } from "#/test/support/storage/test-machine.ts";
import { searchSize } from "#/test/support/harness/test-seed.ts";

const key = fc.constantFrom("a", "ab", "b", "c", "c".repeat(200), "d".repeat(20_000));
const revision = fc.oneof(fc.constant(0n), fc.bigInt({ min: -1n, max: 14n }));
const request = fc.record({
  key: key.map(bytes),
  rangeEnd: fc.oneof(fc.constantFrom("", "\0"), key).map(bytes),
  limit: fc.bigInt({ min: -1n, max: 3n }),
  revision,
  sortOrder: fc.integer({ min: 0, max: 2 }),
  sortTarget: fc.oneof(fc.constant(0), fc.integer({ min: 0, max: 4 })),
  keysOnly: fc.constant(true),
  minModRevision: revision,
  maxCreateRevision: revision,
});
const ALL_KEYS = create(RangeRequestSchema, { key: bytes("a"), rangeEnd: bytes("\0"), keysOnly: true });

function outcome(member, read) {
  try {
    return Buffer.from(member.run(read).takeEncoded()).toString("hex");
  } catch (error) {
    return error.fault ?? error;
  }
}

function memberWith(count) {
  const member = new TestMachine();
  for (let n = 0; n < count; n++) member.put(`key/${n}`, "value");
  return member;
}

const LEASES = [1n, -1n, 2n ** 62n];

function keysOnly({ machine }, range, view = machine.mvcc) {
  return readKeysOnly(view, { cache: machine.mvcc, leases: machine.lessor }, range);
}

test("the index and the lessor give the same bytes as the records", async () => {
  const action = fc.constantFrom("put", "put", "put", "delete", "revoke");
  const writes = fc.array(fc.tuple(action, key, fc.string(), fc.constantFrom(0n, ...LEASES)), { maxLength: 14 });
  await fc.assert(
    fc.property(writes, request, (history, init) => {
      const member = new TestMachine();
      for (const [kind, name, value, ID] of history) {
        if (ID !== 0n) member.apply({ leaseGrant: { ID, TTL: 600n } });
        if (kind === "put") member.put(name, value, ID);
        else if (kind === "delete") member.delete(name);
        else member.apply({ leaseRevoke: { ID } });
      }
      const [{ mvcc }, range] = [member.machine, create(RangeRequestSchema, init)];
      fc.pre(isIndexOnly(range));
      expect(outcome(member, keysOnly(member, range))).toBe(outcome(member, readRange(mvcc, mvcc, range)));
    }),
    { numRuns: searchSize(1000) },
  );
});

test("a list has the leases of its revision while a large write changes them", () => {
  const member = new TestMachine();
  member.apply({ leaseGrant: { ID: 7n, TTL: 600n } });
  for (let n = 0; n < 12_000; n++) member.put(`key/${n}`, "value", 7n);
  member.applyUntilLeaseChanges({ leaseRevoke: { ID: 7n } });
  const { kvs } = fromBinary(RangeResponseSchema, member.run(keysOnly(member, ALL_KEYS)).takeEncoded());
  expect(kvs.filter(({ lease }) => lease === 7n)).toHaveLength(12_000);
});

test("a list whose keys change during each of its fetches makes no more than two", () => {
  const member = memberWith(1000);
  const { mvcc, lessor } = member.machine;
  const cache = { record() {}, peek() {}, countLookups() {}, cacheFetched() {}, admitsLargeRead: () => false };
  const expected = outcome(member, readRange(mvcc, mvcc, ALL_KEYS));
  const read = readKeysOnly(mvcc, { cache, leases: lessor }, ALL_KEYS);
  let [step, writes, fetches] = [read.next(), 0, 0];
  while (!step.done) {
    member.put(`key/${writes++}`, "new");
    member.flush();
    if (Array.isArray(step.value)) fetches++;
    step = read.next(Array.isArray(step.value) ? step.value.map((each) => member.fetch(each)) : undefined);
  }
  expect(Buffer.from(step.value.takeEncoded()).toString("hex")).toBe(expected);
  expect(fetches).toBe(2);
});

test("a long list reserves its memory once, fetches nothing, and ignores the writes in its pauses", () => {
  const member = memberWith(12_000);
  const { mvcc } = member.machine;
  const expected = outcome(member, readRange(mvcc, mvcc, ALL_KEYS));
  const [read, requests] = [keysOnly(member, ALL_KEYS), []];
  let step = read.next();
  for (; !step.done; step = read.next()) {
    member.put(`key/9${requests.push(step.value)}x`, "new");
    member.delete(`key/99${requests.length}`);
  }
  expect(Buffer.from(step.value.takeEncoded()).toString("hex")).toBe(expected);
  expect(requests).toEqual([undefined, undefined, expect.any(Number), undefined, undefined]);
  expect(requests[2]).toBeGreaterThan(expected.length / 2);
});

test.each([1, 3])("a list fails if a compaction passes its revision in pause %i", (pauses) => {
  const member = memberWith(6000);
  const { mvcc } = member.machine;
  const view = { ...mvcc.currentView(), cleanedRevision: 0 };
  const read = keysOnly(member, ALL_KEYS, view);
  for (let n = 0; n < pauses; n++) read.next();
  view.cleanedRevision = mvcc.currentRevision + 1;
  expect(() => read.next()).toThrow(expect.objectContaining({ fault: "compacted" }));
});
