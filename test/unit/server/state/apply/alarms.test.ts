import { expect, test } from "vitest";
import { AlarmRequest_AlarmAction as Action, AlarmResponseSchema, AlarmType } from "#/server/lib/proto/gen/rpc_pb.js";
import { TestMachine } from "#/test/support/storage/test-machine.ts";

test.each([
  ["NOSPACE", [1n, 3n]],
  ["CORRUPT", [2n]],
  ["NONE", [1n, 2n, 3n]],
])("a request for the alarms of type %s lists the members %s", (type, members) => {
  const member = new TestMachine();
  for (const [index, alarm] of [AlarmType.NOSPACE, AlarmType.CORRUPT, AlarmType.NOSPACE].entries())
    member.apply({ alarm: { action: Action.ACTIVATE, memberID: BigInt(index + 1), alarm } });
  const request = { alarm: { action: Action.GET, alarm: AlarmType[type] } };
  expect(member.applyAndGetResponse(AlarmResponseSchema, request).alarms.map(({ memberID }) => memberID)).toEqual(
    members,
  );
});
