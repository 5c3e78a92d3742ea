import { expect, test } from "vitest";
import {
  AlarmRequest_AlarmAction as Action,
  Auth,
  KV,
  Maintenance,
  type AlarmType,
} from "#/server/lib/proto/gen/rpc_pb.js";
import { Code } from "#/server/lib/rpc/status.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";
import { startEtcd, startKvorum } from "#/test/support/members/start-members.ts";
import { runBadCalls } from "./run-bad-calls.ts";
import { badCall } from "./bad-call.ts";
import { callsWithUnknownEnums } from "./unknown-enums.ts";

/**
 * Checks whether a call has an unknown alarm action. etcd writes such a request to its log, and then crashes when it
 * applies the entry and again on every restart.
 */
const crashesEtcd = ({ text }: { readonly text: string }): boolean => /^Maintenance\/Alarm .*"action"/.test(text);

const { alarm, status } = Maintenance.method;
const { roleAdd, roleGet } = Auth.method;

async function fetchHealth(endpoint: string): Promise<string> {
  return (await (await fetch(`${endpoint}/health`)).text()).trimEnd();
}

test("an unknown enum value in any request field gets the same response as from etcd, except that an unknown alarm action is rejected", async () => {
  const unknownEnumCalls = callsWithUnknownEnums();
  const calls = [
    badCall(KV.method.put, { key: Buffer.from("a") }),
    badCall(roleAdd, { name: "a" }),
    ...unknownEnumCalls.filter((call) => !crashesEtcd(call)),
    badCall(roleGet, { role: "a" }),
    // Activate an alarm of an unknown type. The alarm list, the status, /health and /metrics must all be able to report
    // it.
    badCall(alarm, { action: Action.ACTIVATE, alarm: 99 as AlarmType, memberID: 7n }),
    badCall(alarm, {}),
    badCall(status, {}),
  ];
  const [etcd, kvorum] = [await startEtcd(tempFolder()), await startKvorum(tempFolder())];
  expect(calls.length).toBeGreaterThan(50);
  expect(await runBadCalls(kvorum.clientUrl, calls)).toEqual(await runBadCalls(etcd.clientUrl, calls));
  expect(await fetchHealth(kvorum.clientUrl)).toBe(await fetchHealth(etcd.clientUrl));
  const crashingCalls = unknownEnumCalls.filter(crashesEtcd);
  expect(crashingCalls).toHaveLength(3);
  for (const { code } of await runBadCalls(kvorum.clientUrl, crashingCalls)) expect(code).toBe(Code.INVALID_ARGUMENT);
  const gatewayResponse = await fetch(`${kvorum.clientUrl}/v3/maintenance/alarm`, {
    method: "POST",
    body: '{"action":7}',
  });
  expect([gatewayResponse.status, await gatewayResponse.json()]).toMatchObject([400, { code: Code.INVALID_ARGUMENT }]);
  const metrics = (await (await fetch(`${kvorum.clientUrl}/metrics`)).text()).split("\n");
  expect(metrics).toContain("kvorum_bugs_total 0");
  expect(metrics.filter((line) => line.includes('alarm_type="99"'))).toHaveLength(1);
});
