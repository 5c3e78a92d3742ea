import { expect, test } from "vitest";
import { KV } from "#/server/lib/proto/gen/rpc_pb.js";
import { Code } from "#/server/lib/rpc/status.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";
import { startEtcd, startKvorum } from "#/test/support/members/start-members.ts";
import { runBadCalls } from "./run-bad-calls.ts";
import { badCall } from "./bad-call.ts";
import { callsWithWrongWireTypes, REPEATED_ONEOFS } from "./wire-types.ts";

const readAllKeys = badCall(KV.method.range, { key: Buffer.of(0), rangeEnd: Buffer.of(0) });

test("as in etcd, a field with the wrong wire type is rejected in every request, and the last member of a oneof wins", async () => {
  const [etcd, kvorum] = [await startEtcd(tempFolder()), await startKvorum(tempFolder())];
  const calls = [...callsWithWrongWireTypes(), readAllKeys];
  expect(calls.length).toBeGreaterThan(500);
  const results = await runBadCalls(kvorum.clientUrl, calls);
  expect(results).toEqual(await runBadCalls(etcd.clientUrl, calls));
  expect(results.filter(({ code }) => code === Code.INTERNAL)).toHaveLength(calls.length - 1);
  const oneofCalls = [...REPEATED_ONEOFS, readAllKeys];
  expect(await runBadCalls(kvorum.clientUrl, oneofCalls)).toEqual(await runBadCalls(etcd.clientUrl, oneofCalls));
});
