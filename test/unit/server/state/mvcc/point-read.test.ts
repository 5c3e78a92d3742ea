import { create } from "@bufbuild/protobuf";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { readPoint } from "#/server/state/mvcc/point-read.ts";
import { readRange } from "#/server/state/mvcc/range-wire-response.ts";
import { RangeRequestSchema } from "#/server/lib/proto/gen/rpc_pb.js";
import { bytes, TestMachine } from "#/test/support/storage/test-machine.ts";

const key = fc.constantFrom("a", "b", "c");
const mostly = <T>(usual: T, other: fc.Arbitrary<T>): fc.Arbitrary<T> =>
  fc.oneof({ arbitrary: fc.constant(usual), weight: 9 }, other);
const revision = mostly(0n, fc.bigInt({ min: -1n, max: 12n }));
const request = fc.record({
  key: key.map(bytes),
  rangeEnd: mostly("", key).map(bytes),
  limit: fc.bigInt({ min: -1n, max: 2n }),
  revision,
  sortOrder: fc.integer({ min: 0, max: 2 }),
  sortTarget: fc.integer({ min: 0, max: 4 }),
  keysOnly: mostly(false, fc.boolean()),
  countOnly: mostly(false, fc.boolean()),
  minModRevision: revision,
  maxCreateRevision: revision,
});

test("the fast path for single-key reads encodes the same bytes as the general range path", async () => {
  const writes = fc.array(fc.tuple(key, fc.option(fc.string())), { maxLength: 10 });
  await fc.assert(
    fc.property(writes, request, (history, init) => {
      const member = new TestMachine();
      for (const [name, value] of history) {
        if (value === null) member.delete(name);
        else member.put(name, value);
      }
      const [{ mvcc }, rangeRequest] = [member.machine, create(RangeRequestSchema, init)];
      const fast = readPoint(mvcc, rangeRequest);
      if (!fast) return;
      const general = member.run(readRange(mvcc, mvcc, rangeRequest));
      member.run(general.encode());
      expect(fast.takeEncoded()).toEqual(general.takeEncoded());
    }),
    { numRuns: 1000 },
  );
});

test.each([
  ["a small value", "a", 1n],
  ["a missing key", "b", 0n],
  ["a value that needs a memory reservation", "large", undefined],
])("the fast path serves only small responses: %s", (_, name, count) => {
  const member = new TestMachine();
  member.put("a", "v");
  member.put("large", "v".repeat(64 * 1024));
  expect(readPoint(member.machine.mvcc, create(RangeRequestSchema, { key: bytes(name) }))?.count).toBe(count);
});
