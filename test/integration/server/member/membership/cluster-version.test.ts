import { setTimeout as sleep } from "node:timers/promises";
import { expect, test } from "vitest";
import { DowngradeRequest_DowngradeAction as Action, Maintenance } from "#/server/lib/proto/gen/rpc_pb.js";
import { POLL_INTERVAL_MS } from "#/server/member/tasks/members/version-monitor.ts";
import { MembershipDriver } from "#/test/support/clients/etcd-membership.ts";
import type { ClusterMember } from "#/test/support/members/cluster.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import { startCluster } from "#/test/support/members/start-members.ts";

const WITHOUT_FLAG = serverBinary("source-3.7");

async function clusterVersion({ clientUrl }: ClusterMember): Promise<string> {
  return ((await (await fetch(`${clientUrl}/version`)).json()) as { etcdcluster: string }).etcdcluster;
}

async function restart(member: ClusterMember, ...flags: string[]): Promise<void> {
  await member.stop();
  member.start(...flags);
  await member.ready();
}

async function expectToStayAt36(member: ClusterMember): Promise<void> {
  await sleep(1.5 * POLL_INTERVAL_MS);
  expect(await clusterVersion(member)).toBe("3.6.0");
}

test("a cluster stays at 3.6 until each of its members is asked for 3.7", async () => {
  const cluster = await startCluster({
    binary: serverBinary("source"),
    size: 1,
    flags: ["--strict-reconfig-check=false"],
  });
  const [driver, initial] = [new MembershipDriver(cluster), cluster.member(0)];
  const join = async (): Promise<ClusterMember> => {
    const member = await driver.add({ isLearner: true, binary: WITHOUT_FLAG });
    await driver.promote(member);
    return member;
  };
  const [first, second] = [await join(), await join()];
  await driver.remove(initial);
  await expectToStayAt36(first);
  await restart(first, "--compatibility=3.7");
  await expectToStayAt36(first);
  await restart(second, "--compatibility=3.7");
  await expect.poll(() => clusterVersion(first)).toBe("3.7.0");
});

test("without the flag, a new cluster gets 3.7, and returns to it when a downgrade is canceled", async () => {
  const cluster = await startCluster({ binary: WITHOUT_FLAG, size: 1 });
  const member = cluster.member(0);
  await expect.poll(() => clusterVersion(member)).toBe("3.7.0");
  await member.client.call(Maintenance.method.downgrade, { action: Action.ENABLE, version: "3.6" }, 10_000);
  await expect.poll(() => clusterVersion(member)).toBe("3.6.0");
  await sleep(1.5 * POLL_INTERVAL_MS);
  expect((await member.client.status()).downgradeInfo?.enabled).toBe(true);
  await member.client.call(Maintenance.method.downgrade, { action: Action.CANCEL }, 10_000);
  await expect.poll(() => clusterVersion(member)).toBe("3.7.0");
});
