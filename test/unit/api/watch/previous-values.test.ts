import { create } from "@bufbuild/protobuf";
import { expect, test } from "vitest";
import { withPreviousValues } from "../../../../server/api/watch/previous-values.ts";
import type { Fetching } from "../../../../server/mvcc/fetching.ts";
import type { Node } from "../../../../server/node/node.ts";
import { EventSchema, type Event } from "../../../../server/proto/gen/kv_pb.js";
import { bytes, TestMachine, text } from "../../../support/test-machine.ts";

test("a previous value retains no other record's memory, because only that value counts toward a stalled client's memory use", () => {
  const member = new TestMachine();
  for (const value of ["before", "after"]) member.put("key", value);
  const events = member.range({ key: bytes("key") }).kvs.map((kv) => create(EventSchema, { kv }));
  const node = { machine: member.machine, read: (work: Fetching<unknown>) => member.run(work) } as unknown as Node;
  const [event] = withPreviousValues(node, events, () => true) as readonly Event[];
  expect(text(event?.prevKv?.value)).toBe("before");
  expect(event?.prevKv?.value.buffer.byteLength).toBeLessThan(100);
});

test.each([
  { valueBytes: 100, groups: [100] },
  { valueBytes: 82_000, groups: [26, 26, 26, 22] },
])("previous values of $valueBytes bytes are loaded in groups of $groups", ({ valueBytes, groups }) => {
  const member = new TestMachine();
  const keys = Array.from({ length: 100 }, (_, i) => `k${String(100 + i)}`);
  for (const value of ["v".repeat(valueBytes), ""]) for (const key of keys) member.put(key, value);
  const events = member.range({ key: bytes("k"), rangeEnd: bytes("l") }).kvs.map((kv) => create(EventSchema, { kv }));
  const node = { machine: member.machine, read: (work: Fetching<unknown>) => member.run(work) } as unknown as Node;
  const batches: Event[][] = [];
  while (batches.flat().length < events.length)
    batches.push(withPreviousValues(node, events, () => true, batches.flat().length) as Event[]);
  expect(batches.map(({ length }) => length)).toEqual(groups);
  expect(batches.flat().map(({ prevKv }) => text(prevKv?.key))).toEqual(keys);
});
