import { create } from "@bufbuild/protobuf";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { COMPATIBILITIES } from "../../../server/base/compatibility.ts";
import { isIndexOnly, readKeysOnly } from "../../../server/mvcc/keys-only-range.ts";
import { readRange } from "../../../server/mvcc/range-wire-response.ts";
import { RangeRequestSchema } from "../../../server/proto/gen/rpc_pb.js";
import { bytes, TestMachine } from "../../support/storage/test-machine.ts";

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

test("the index gives the same bytes as the records", async () => {
  const writes = fc.array(fc.tuple(key, fc.option(fc.string())), { maxLength: 14 });
  await fc.assert(
    fc.property(writes, request, (history, init) => {
      const member = new TestMachine();
      for (const [name, value] of history) {
        if (value === null) member.delete(name);
        else member.put(name, value);
      }
      const [{ mvcc }, range] = [member.machine, create(RangeRequestSchema, init)];
      fc.pre(isIndexOnly(mvcc, range));
      expect(outcome(member, readKeysOnly(mvcc, range))).toBe(outcome(member, readRange(mvcc, mvcc, range)));
    }),
    { numRuns: 1000 },
  );
});

test("etcd 3.6 returns the leases, which the index does not hold", () => {
  expect(isIndexOnly({ compatibility: COMPATIBILITIES["3.6"] }, ALL_KEYS)).toBe(false);
});

test("a long list reserves its memory once, fetches nothing, and ignores the writes in its pauses", () => {
  const member = memberWith(12_000);
  const { mvcc } = member.machine;
  const expected = outcome(member, readRange(mvcc, mvcc, ALL_KEYS));
  const [read, requests] = [readKeysOnly(mvcc, ALL_KEYS), []];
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
  const { mvcc } = memberWith(6000).machine;
  const view = { ...mvcc.currentView(), cleanedRevision: 0 };
  const read = readKeysOnly(view, ALL_KEYS);
  for (let n = 0; n < pauses; n++) read.next();
  view.cleanedRevision = mvcc.currentRevision + 1;
  expect(() => read.next()).toThrow(expect.objectContaining({ fault: "compacted" }));
});
