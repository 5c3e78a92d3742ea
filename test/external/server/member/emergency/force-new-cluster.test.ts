import { expect, test } from "vitest";
import { run, etcdBinary } from "#/test/support/members/etcd-binaries.ts";
import { MembershipDriver } from "#/test/support/clients/etcd-membership.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import { startKvorum, createCluster, startCluster } from "#/test/support/members/start-members.ts";

test("--force-new-cluster turns one of three members into a single-member cluster that keeps all data, also after a restart", async () => {
  // Without this flag, a new cluster rejects member additions for its first few seconds.
  const flags = ["--strict-reconfig-check=false"];
  const cluster = await startCluster({ binary: serverBinary("source"), size: 3, flags });
  const etcdctl = (...args: string[]): string =>
    run(etcdBinary("etcdctl"), ["--endpoints", cluster.endpointsFlag, ...args]);
  for (let i = 0; i < 20; i++) etcdctl("put", `key${String(i)}`, `value${String(i)}`);
  // Add a learner, which the forced restart must remove too.
  etcdctl("member", "add", "learner", "--learner", "--peer-urls=http://127.0.0.1:1");
  // Wait for the first member to catch up, because the other two may have committed the writes without it.
  await cluster.member(0).client.range({ key: Buffer.from("key19") }, 10_000);
  await Promise.all(cluster.members.map((member) => member.kill()));

  const { dataDir } = cluster.member(0);
  const survivor = await startKvorum(dataDir, "--name", "m0", "--force-new-cluster");
  expect(survivor.etcdctl("get", "key19", "--print-value-only")).toBe("value19\n");
  expect(survivor.etcdctl("member", "list").trim().split("\n")).toHaveLength(1);
  survivor.etcdctl("put", "after", "the end");
  await survivor.stop();

  const restarted = await startKvorum(dataDir, "--name", "m0");
  expect(restarted.etcdctl("get", "", "--prefix", "--count-only", "--write-out=fields")).toContain('"Count" : 21');
  expect(restarted.etcdctl("member", "list").trim().split("\n")).toHaveLength(1);
});

test("a leftover --force-new-cluster flag does not remove members that joined later, even if they are all down", async () => {
  const cluster = await createCluster({ binary: serverBinary("source"), size: 1 });
  const forcedMember = cluster.member(0);
  const restartWithForceFlag = async (): Promise<void> => {
    for (const member of cluster.members) await member.kill();
    forcedMember.start("--force-new-cluster");
    await forcedMember.ready();
  };
  await restartWithForceFlag();
  const driver = new MembershipDriver(cluster);
  await driver.promote(await driver.addLearner());
  await expect(restartWithForceFlag()).rejects.toThrow("was also set at the last start");
  await cluster.start();
  expect(await driver.list()).toHaveLength(2);
  // After one start without the flag, the flag takes effect again. Repeating it is harmless while the cluster has only
  // one member.
  await restartWithForceFlag();
  await restartWithForceFlag();
  expect((await forcedMember.client.members()).members).toHaveLength(1);
});
