import { rmSync } from "node:fs";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import type { ClusterMember } from "#/test/support/members/cluster.ts";
import { MembershipDriver } from "#/test/support/clients/etcd-membership.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import { startCluster } from "#/test/support/members/start-members.ts";
import { startRemoved } from "#/test/support/members/start-removed.ts";

function start(members: readonly ClusterMember[]): void {
  for (const member of members) member.start();
}

async function kill(members: readonly ClusterMember[]): Promise<void> {
  await Promise.all(members.map((member) => member.kill()));
}

async function expectExitAsRemoved(members: readonly ClusterMember[]): Promise<void> {
  await Promise.all(members.map((member) => member.ended()));
  for (const member of members) {
    expect(member.exit).toBe(0);
    expect(member.lastLog(1)).toContain("permanently removed");
  }
}

// With the strict check, a newly bootstrapped cluster would refuse to add a member for its first few seconds.
const FLAGS = ["--strict-reconfig-check=false"];

test("if two of three members were removed and start first after a full outage, they elect no leader unless their removed.json files are deleted", async () => {
  const cluster = await startCluster({ binary: serverBinary("source"), size: 3, flags: FLAGS });
  const [forced, ...removed] = cluster.members as [ClusterMember, ClusterMember, ClusterMember];
  onTestFinished(() => kill(removed));
  await kill(cluster.members);
  for (const member of removed) cluster.forget(member);

  forced.start("--force-new-cluster");
  await forced.ready();
  const driver = new MembershipDriver(cluster);
  await driver.promote(await driver.addLearner());
  await startRemoved(removed);
  await expectExitAsRemoved(removed);

  await kill(cluster.members);
  start(removed);
  await Promise.all(removed.map((member) => member.logged("until they are reachable again", 20_000)));
  for (const { client } of removed) await expect(client.put("a second history", "", 2000)).rejects.toThrow();
  await cluster.start();
  await expectExitAsRemoved(removed);

  await kill(cluster.members);
  for (const { dataDir } of removed) rmSync(join(dataDir, "member", "removed.json"));
  start(removed);
  await Promise.all(removed.map((member) => member.ready()));
});
