import { expect, test } from "vitest";
import type { ClusterMember } from "#/test/support/members/cluster.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import { startCluster } from "#/test/support/members/start-members.ts";

async function startMember(...flags: string[]): Promise<ClusterMember> {
  const cluster = await startCluster({ binary: serverBinary("source"), size: 1, flags });
  return cluster.member(0);
}

test("the peer port gives no record to a caller that only knows the cluster's ID", async () => {
  const { client, peerUrl } = await startMember();
  const { header } = await client.put("key", "secret");
  const headers = { "X-Etcd-Cluster-Id": header!.clusterId.toString(16) };
  const response = await fetch(`${peerUrl}/kvorum/records/${String(header!.revision)}_0`, { headers });
  expect([response.status, await response.text()]).toEqual([404, "404 page not found\n"]);
});

test.each([
  ["--discovery-user=name:hunter -discovery-password hunter", "--discovery-user=*** -discovery-password ***"],
  ["--discovery-proxy=http://name:hunter@127.0.0.1:1", "--discovery-proxy=***"],
])("neither /debug/vars nor the log shows the password in %s", async (flags, shown) => {
  const member = await startMember(...flags.split(" "), "--snapshot-count=77");
  const { cmdline } = (await (await fetch(`${member.clientUrl}/debug/vars`)).json()) as { cmdline: string[] };
  expect(cmdline.join(" ")).toContain(`${shown} --snapshot-count=77`);
  expect(member.lineWith("hunter")).toBeUndefined();
});
