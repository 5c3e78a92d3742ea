import { create } from "@bufbuild/protobuf";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { readPoint } from "../../../server/mvcc/point-read.ts";
import { readRange } from "../../../server/mvcc/range-wire-response.ts";
import { RangeRequestSchema } from "../../../server/proto/gen/rpc_pb.js";
import { bytes, TestMachine } from "../../support/test-machine.ts";

const key = fc.constantFrom("a", "b", "c");
const seldom = <T>(usual: T, other: fc.Arbitrary<T>): fc.Arbitrary<T> =>
  fc.oneof({ arbitrary: fc.constant(usual), weight: 9 }, other);
const revision = seldom(0n, fc.bigInt({ min: -1n, max: 12n }));
const request = fc.record({
  key: key.map(bytes),
  rangeEnd: seldom("", key).map(bytes),
  limit: fc.bigInt({ min: -1n, max: 2n }),
  revision,
  sortOrder: fc.integer({ min: 0, max: 2 }),
  sortTarget: fc.integer({ min: 0, max: 4 }),
  keysOnly: seldom(false, fc.boolean()),
  countOnly: seldom(false, fc.boolean()),
  minModRevision: revision,
  maxCreateRevision: revision,
});

test("a read that takes the short way has the bytes that the long way gives", () => {
  const writes = fc.array(fc.tuple(key, fc.option(fc.string())), { maxLength: 10 });
  fc.assert(
    fc.property(writes, request, (history, init) => {
      const m = new TestMachine();
      for (const [name, value] of history) {
        if (value === null) m.delete(name);
        else m.put(name, value);
      }
      const [{ mvcc }, asked] = [m.machine, create(RangeRequestSchema, init)];
      const short = readPoint(mvcc, asked);
      if (!short) return;
      const long = m.run(readRange(mvcc, mvcc, asked));
      m.run(long.encode());
      expect(short.takeEncoded()).toEqual(long.takeEncoded());
    }),
    { numRuns: 1000 },
  );
});

test.each([
  ["a small value", "a", 1n],
  ["a key that there is not", "b", 0n],
  ["a value that room has to be claimed for", "large", undefined],
])("the short way answers only what is small: %s", (_, name, count) => {
  const m = new TestMachine();
  m.put("a", "v");
  m.put("large", "v".repeat(64 * 1024));
  expect(readPoint(m.machine.mvcc, create(RangeRequestSchema, { key: bytes(name) }))?.count).toBe(count);
});
