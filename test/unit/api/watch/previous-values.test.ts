import { create } from "@bufbuild/protobuf";
import { expect, test } from "vitest";
import { withPreviousValues } from "../../../../server/api/watch/previous-values.ts";
import type { Fetching } from "../../../../server/mvcc/fetching.ts";
import type { Node } from "../../../../server/node/node.ts";
import { EventSchema, type Event } from "../../../../server/proto/gen/kv_pb.js";
import { bytes, TestMachine, text } from "../../../support/test-machine.ts";

test("a previous value keeps no other record in memory: a client that does not read is counted for it alone", () => {
  const tested = new TestMachine();
  for (const value of ["before", "after"]) tested.put("key", value);
  const events = tested.range({ key: bytes("key") }).kvs.map((kv) => create(EventSchema, { kv }));
  const node = { machine: tested.machine, read: (work: Fetching<unknown>) => tested.run(work) } as unknown as Node;
  const [event] = withPreviousValues(node, events, () => true) as readonly Event[];
  expect(text(event?.prevKv?.value)).toBe("before");
  expect(event?.prevKv?.value.buffer.byteLength).toBeLessThan(100);
});

test.each([
  { valueBytes: 100, groups: [100] },
  { valueBytes: 82_000, groups: [26, 26, 26, 22] },
])("previous values of $valueBytes bytes are completed in groups of $groups", ({ valueBytes, groups }) => {
  const tested = new TestMachine();
  const keys = Array.from({ length: 100 }, (_, i) => `k${String(100 + i)}`);
  for (const value of ["v".repeat(valueBytes), ""]) for (const key of keys) tested.put(key, value);
  const events = tested.range({ key: bytes("k"), rangeEnd: bytes("l") }).kvs.map((kv) => create(EventSchema, { kv }));
  const node = { machine: tested.machine, read: (work: Fetching<unknown>) => tested.run(work) } as unknown as Node;
  const found: Event[][] = [];
  while (found.flat().length < events.length)
    found.push(withPreviousValues(node, events, () => true, found.flat().length) as Event[]);
  expect(found.map(({ length }) => length)).toEqual(groups);
  expect(found.flat().map(({ prevKv }) => text(prevKv?.key))).toEqual(keys);
});
