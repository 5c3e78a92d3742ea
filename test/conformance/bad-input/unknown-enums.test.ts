import { expect, test } from "vitest";
import {
  AlarmRequest_AlarmAction as Action,
  Auth,
  KV,
  Maintenance,
  type AlarmType,
} from "../../../server/proto/gen/rpc_pb.js";
import { Code } from "../../../server/rpc/status.ts";
import { startEtcd, startKvorum } from "../../support/etcd-binaries.ts";
import { tempFolder } from "../../support/temp-folder.ts";
import { runBadCalls } from "./run-bad-calls.ts";
import { bad } from "./bad-call.ts";
import { callsWithUnknownEnums } from "./unknown-enums.ts";

/** etcd writes an unknown alarm action to its log and crashes when it applies the entry, again on every restart. */
const crashesEtcd = ({ text }: { readonly text: string }): boolean => /^Maintenance\/Alarm .*"action"/.test(text);

const { alarm, status } = Maintenance.method;
const { roleAdd, roleGet } = Auth.method;

async function health(endpoint: string): Promise<string> {
  return (await (await fetch(`${endpoint}/health`)).text()).trimEnd();
}

test("an unknown enum value in any request field gets the same response as from etcd, except that an unknown alarm action is rejected", async () => {
  const unknown = callsWithUnknownEnums();
  const calls = [
    bad(KV.method.put, { key: Buffer.from("a") }),
    bad(roleAdd, { name: "a" }),
    ...unknown.filter((call) => !crashesEtcd(call)),
    bad(roleGet, { role: "a" }),
    // Everything that later reports alarms must be able to name this unknown type.
    bad(alarm, { action: Action.ACTIVATE, alarm: 99 as AlarmType, memberID: 7n }),
    bad(alarm, {}),
    bad(status, {}),
  ];
  const [etcd, kvorum] = [await startEtcd(tempFolder()), await startKvorum(tempFolder())];
  expect(calls.length).toBeGreaterThan(50);
  expect(await runBadCalls(kvorum.endpoint, calls)).toEqual(await runBadCalls(etcd.endpoint, calls));
  expect(await health(kvorum.endpoint)).toBe(await health(etcd.endpoint));
  const crashingCalls = unknown.filter(crashesEtcd);
  expect(crashingCalls).toHaveLength(3);
  for (const { code } of await runBadCalls(kvorum.endpoint, crashingCalls)) expect(code).toBe(Code.INVALID_ARGUMENT);
  const gatewayResponse = await fetch(`${kvorum.endpoint}/v3/maintenance/alarm`, {
    method: "POST",
    body: '{"action":7}',
  });
  expect([gatewayResponse.status, await gatewayResponse.json()]).toMatchObject([400, { code: Code.INVALID_ARGUMENT }]);
  const metrics = (await (await fetch(`${kvorum.endpoint}/metrics`)).text()).split("\n");
  expect(metrics).toContain("kvorum_bugs_total 0");
  expect(metrics.filter((line) => line.includes('alarm_type="99"'))).toHaveLength(1);
});
