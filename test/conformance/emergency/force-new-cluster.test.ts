import { expect, onTestFinished, test } from "vitest";
import { Cluster } from "../../support/cluster.ts";
import { run, etcdBinary, startKvorum } from "../../support/etcd-binaries.ts";
import { MembershipDriver } from "../../support/etcd-membership.ts";
import { serverBinary } from "../../support/server-binary.ts";

test("of three members one goes on alone with all the data, and stays alone", async () => {
  // A cluster that has just been founded would refuse a member for its first seconds.
  const flags = ["--strict-reconfig-check=false"];
  const cluster = await Cluster.create({ binary: serverBinary("source"), size: 3, flags });
  onTestFinished(() => cluster.destroy());
  await cluster.start();
  const etcdctl = (...args: string[]): string =>
    run(etcdBinary("etcdctl"), ["--endpoints", cluster.endpointsFlag, ...args]);
  for (let i = 0; i < 20; i++) etcdctl("put", `key${String(i)}`, `value${String(i)}`);
  // There is a learner to forget, too.
  etcdctl("member", "add", "learner", "--learner", "--peer-urls=http://127.0.0.1:1");
  // The two others may have acknowledged all that without it.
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

test("a flag that was left in place removes no member that has joined since, even if none of them answers", async () => {
  const cluster = await Cluster.create({ binary: serverBinary("source"), size: 1 });
  onTestFinished(() => cluster.destroy());
  const forced = cluster.member(0);
  const force = async (): Promise<void> => {
    for (const member of cluster.members) await member.kill();
    forced.start("--force-new-cluster");
    await forced.ready();
  };
  await force();
  const driver = new MembershipDriver(cluster);
  await driver.promote(await driver.addLearner());
  await expect(force()).rejects.toThrow("was also set at the last start");
  await cluster.start();
  expect(await driver.list()).toHaveLength(2);
  // After a start without it the flag is a decision again, and repeating it harms nobody while the member is alone.
  await force();
  await force();
  expect((await forced.client.members()).members).toHaveLength(1);
});
