import { existsSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { expect, test } from "vitest";
import { KV, Lease } from "#/server/lib/proto/gen/rpc_pb.js";
import { Lock } from "#/server/lib/proto/gen/v3lock_pb.js";
import type { Cluster } from "#/test/support/members/cluster.ts";
import { bytes } from "#/test/support/clients/etcd-client.ts";
import { MembershipDriver } from "#/test/support/clients/etcd-membership.ts";
import { metricByLabel, PolicyVolume } from "#/test/support/kubernetes/policy-volume.ts";
import { ANY_PORTS, runUntilExit } from "#/test/support/members/refused-start.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import { startCluster } from "#/test/support/members/start-members.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";

function startWithPolicy(volume: PolicyVolume, ...flags: readonly string[]): Promise<Cluster> {
  const binary = serverBinary("kvorum");
  return startCluster({ binary, size: 1, flags: [`--policy-file=${volume.path}`, ...flags] });
}

test("an invalid policy file stops the start before any data is written", () => {
  const folder = tempFolder();
  const { path } = new PolicyVolume(folder, "limits:\n- prefix: /a/\n  bytes: lots\n");
  const { status, last } = runUntilExit(join(folder, "data"), ...ANY_PORTS, `--policy-file=${path}`);
  expect(last).toContain(`cannot use --policy-file ${path}: line 3: limits[0].bytes must be a quantity`);
  expect([status, existsSync(join(folder, "data"))]).toEqual([1, false]);
});

test("a member follows its policy file, and keeps the previous policy while the file is wrong or missing", async () => {
  const volume = new PolicyVolume(tempFolder(), { limits: [{ prefix: "/a/", keys: 1 }] });
  const member = (await startWithPolicy(volume)).member(0);
  const errors = () => metricByLabel(member, "kvorum_policy_error", "error");
  await member.client.put("/a/1", "v");
  volume.write("limits:\n- prefix: /a/\n  key: 2\n");
  await member.logged("line 3: limits[0].key is unknown");
  expect(Object.entries(await errors())).toEqual([[expect.stringContaining("line 3: limits[0].key"), 1]]);
  rmSync(join(volume.path, "../..data"));
  await member.logged("no such file");
  await expect(member.client.put("/a/2", "v")).rejects.toThrow('quota exceeded for prefix "/a/"');
  await expect(member.client.call(Lock.method.lock, { name: bytes("/a/lock") })).rejects.toThrow("RESOURCE_EXHAUSTED");
  const body = JSON.stringify({ key: btoa("/a/2") });
  expect((await fetch(`${member.clientUrl}/v3/kv/put`, { method: "POST", body })).status).toBe(429);

  volume.write({ limits: [{ eachUnder: "/", keys: 2, bytes: "2Gi" }] });
  await expect.poll(() => metricByLabel(member, "kvorum_policy_info", "checksum")).toEqual({ [volume.checksum]: 1 });
  await member.client.put("/a/2", "v");
  await member.client.put('/"\n/1', "v");
  const success = Array.from({ length: 129 }, (_, i) => ({
    request: { case: "requestPut" as const, value: { key: bytes(`/${String(i)}/`) } },
  }));
  // An invalid transaction creates no tenants.
  await expect(member.client.call(KV.method.txn, { success })).rejects.toThrow("too many operations");
  expect(await errors()).toEqual({ "": 0 });
  expect(Object.values(await metricByLabel(member, "kvorum_tenant_bytes", "prefix"))).toEqual([0, 18, 10]);
  expect(await metricByLabel(member, "kvorum_tenant_refused_requests_total", "limit")).toEqual({ keys: 3 });
});

test("a member warns about a backslash and a lack of compaction, and keeps its policy while an editor empties the file", async () => {
  const text = "limits:\n- { prefix: /a/, keys: 0 }\n- prefix: /b/\\xff/\n";
  const volume = new PolicyVolume(tempFolder(), text);
  const member = (await startWithPolicy(volume)).member(0);
  writeFileSync(volume.path, "");
  await sleep(2000);
  await expect(member.client.put("/a/1", "v")).rejects.toThrow("quota exceeded");
  expect(member.lineWith("a backslash in a prefix is taken literally")).toContain("limits[1]");
  expect(member.lineWith("nothing compacts the history")).toContain("--auto-compaction-retention");
});

test("the usage is the same after a lease expiry, a restart and a snapshot, also with value files", async () => {
  const volume = new PolicyVolume(tempFolder(), { limits: [{ eachUnder: "/", bytes: "1Mi" }] });
  const flags = ["--strict-reconfig-check=false", "--snapshot-count=5", "--snapshot-catchup-entries=1"];
  const cluster = await startWithPolicy(volume, ...flags, "--quota-backend-bytes=1500000");
  const leader = cluster.member(0);
  const { ID: lease } = await leader.client.call(Lease.method.leaseGrant, { TTL: 1n });
  await leader.client.call(KV.method.put, { key: bytes("/a/leased"), lease });
  const follower = await new MembershipDriver(cluster).addLearner();
  await follower.stop();
  for (let i = 0; i < 30; i++) await leader.client.put(`/${"ab"[i % 2] ?? ""}/${String(i % 10)}`, "v".repeat(3000));
  const usage = { "/*": 0, "/a/": 5 * 3009, "/b/": 5 * 3009 };
  await expect.poll(() => metricByLabel(leader, "kvorum_tenant_bytes", "prefix")).toEqual(usage);
  await leader.kill();
  await cluster.start();
  for (const member of [leader, follower])
    await expect.poll(() => metricByLabel(member, "kvorum_tenant_bytes", "prefix")).toEqual(usage);
  await follower.logged("applied snapshot");
  await leader.logged("the tenants' quotas add up to more than the cluster's");
});
