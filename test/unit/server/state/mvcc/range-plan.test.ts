import { create } from "@bufbuild/protobuf";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { planRange } from "#/server/state/mvcc/range-plan.ts";
import {
  RangeRequest_SortOrder as SortOrder,
  RangeRequest_SortTarget as SortTarget,
  RangeRequestSchema,
} from "#/server/lib/proto/gen/rpc_pb.js";
import { bytes, TestMachine } from "#/test/support/storage/test-machine.ts";

const ALL = { key: bytes("\0"), rangeEnd: bytes("\0") };
/** Enough keys that a scan of the index takes several time slices. */
const KEY_COUNT = 16_000;

const member = new TestMachine();
for (let i = 0; i < KEY_COUNT * 1.25; i++) member.put(String((i * 7919) % KEY_COUNT).padStart(5, "0"), "v");

test("a sorted range with a limit is a prefix of the same range without one", async () => {
  const request = fc.record({
    sortOrder: fc.constantFrom(SortOrder.ASCEND, SortOrder.DESCEND),
    sortTarget: fc.constantFrom(SortTarget.KEY, SortTarget.VERSION, SortTarget.CREATE, SortTarget.MOD),
    minModRevision: fc.constantFrom(0n, 9000n, 19_999n),
  });
  await fc.assert(
    fc.property(request, fc.constantFrom(1, 3, 100, 2499, 4000, KEY_COUNT), (init, limit) => {
      const plan = (maxKeys: number) =>
        member.run(
          planRange(member.machine.mvcc, create(RangeRequestSchema, { ...ALL, ...init, limit: BigInt(maxKeys) })),
        );
      const [all, { neededVersions, frame }] = [plan(0).neededVersions, plan(limit)];
      expect(all.every(({ main }) => main >= init.minModRevision)).toBe(true);
      expect(neededVersions.map(({ main }) => main).join()).toBe(
        all
          .slice(0, limit)
          .map(({ main }) => main)
          .join(),
      );
      expect([frame.count, frame.more]).toEqual([KEY_COUNT, all.length > limit]);
    }),
    { numRuns: 60 },
  );
});

test("finding the newest key does not reserve memory for all keys", () => {
  const request = { ...ALL, sortOrder: SortOrder.DESCEND, sortTarget: SortTarget.MOD, limit: 1n };
  const reservedBytes = (limit: bigint): number =>
    [...planRange(member.machine.mvcc, create(RangeRequestSchema, { ...request, limit }))]
      .filter((needs) => typeof needs === "number")
      .reduce((sum, amount) => sum + amount);
  expect(reservedBytes(1n)).toBeLessThan(reservedBytes(0n) / 2);
});

test.each([
  ["a read", (mvcc) => mvcc.currentView()],
  ["a transaction", (mvcc) => mvcc.beginWrite().viewForResponse()],
])("a long range of %s fails only if a compaction passes its revision during a pause", (_, viewOf) => {
  const compacting = new TestMachine();
  for (let i = 0; i < 6000; i++) compacting.put(String(i), "");
  const request = create(RangeRequestSchema, { ...ALL, revision: 5001n });
  const [kept, passed] = [0, 1].map(() => planRange(viewOf(compacting.machine.mvcc), request));
  expect([kept.next().done, passed.next().done]).toEqual([false, false]);
  compacting.compact(5001);
  expect(compacting.run(kept).frame.count).toBe(5000);
  compacting.compact(5002);
  expect(() => compacting.run(passed)).toThrow("compacted");
});
