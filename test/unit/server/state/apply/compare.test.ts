import { create } from "@bufbuild/protobuf";
import { expect, test } from "vitest";
import { allComparesHold } from "#/server/state/apply/compare.ts";
import { Pace } from "#/server/lib/base/pace.ts";
import { Compare_CompareResult, CompareSchema } from "#/server/lib/proto/gen/rpc_pb.js";
import { bytes, TestMachine } from "#/test/support/storage/test-machine.ts";

const ALL = { key: bytes("a"), rangeEnd: bytes("z") };

test.each([
  [499, 0],
  [500, 1],
  [1200, 2],
])("a compare of %i keys yields to the event loop %i times", (keys, expected) => {
  const member = new TestMachine();
  for (let i = 0; i < keys; i++) member.put(`k${i}`, "");
  const { mvcc } = member.machine;
  const compare = create(CompareSchema, {
    ...ALL,
    result: Compare_CompareResult.GREATER,
    targetUnion: { case: "version", value: 0n },
  });
  let pauses = 0;
  const holds = member.run(allComparesHold({ view: mvcc, records: mvcc, pace: new Pace() }, [compare]), () => pauses++);
  expect([holds, pauses]).toEqual([true, expected]);
});
