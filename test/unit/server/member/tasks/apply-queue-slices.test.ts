import { create, toBinary } from "@bufbuild/protobuf";
import { expect, test } from "vitest";
import { InternalRaftRequestSchema } from "#/server/lib/proto/gen/raft_internal_pb.js";
import { EntryType } from "#/server/lib/proto/raft-message.ts";
import { AppliedIndex } from "#/server/member/tasks/applied-index.ts";
import { ApplyQueue } from "#/server/member/tasks/apply-queue.ts";
import { bytes, TestMachine } from "#/test/support/storage/test-machine.ts";

const KEYS = 1100;

test.each([
  ["fits in one time slice", 0, false],
  ["outlasts its time slice", 1000, true],
])("a large deletion yields only if it has to, and is never seen in part: it %s", async (_, msPerRead, yields) => {
  const replica = new TestMachine();
  for (let i = 0; i < KEYS; i++) replica.put(`k${i}`, "");
  const iterations = [];
  let nowMs = 0;
  const applied = new AppliedIndex(KEYS);
  const queue = new ApplyQueue({
    replica,
    applied,
    clock: { monotonicMs: () => (nowMs += msPerRead), nextIteration: (run) => iterations.push(run) },
    proposals: { onTermApplied: () => undefined },
    flusher: { onApplied: () => undefined },
    onBatchApplied: () => undefined,
    onFailure: expect.unreachable,
  });
  const request = create(InternalRaftRequestSchema, { deleteRange: { key: bytes("k"), rangeEnd: bytes("l") } });
  const data = toBinary(InternalRaftRequestSchema, request);
  queue.push({ entries: [{ type: EntryType.Normal, term: 2, index: KEYS + 1, data }], done: () => undefined });
  const counts = [];
  do {
    iterations.shift()?.();
    await new Promise(setImmediate);
    counts.push(Number(replica.range({ key: bytes("k"), rangeEnd: bytes("l"), countOnly: true }).count));
  } while (iterations.length > 0);
  expect([[...new Set(counts)], applied.value]).toEqual([yields ? [KEYS, 0] : [0], KEYS + 1]);
});
