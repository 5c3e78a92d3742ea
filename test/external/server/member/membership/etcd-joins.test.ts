import { expect, onTestFinished, test } from "vitest";
import { MembershipDriver } from "#/test/support/clients/etcd-membership.ts";
import { expectRefusedBesideStandby } from "#/test/support/members/refused-beside-standby.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import { startCluster } from "#/test/support/members/start-members.ts";

// Without this flag, a new cluster rejects member additions for its first few seconds.
const flags = ["--strict-reconfig-check=false"];

test.each([
  ["as the second voter", { hasGrown: false, isLearner: false }],
  ["as a voter through joint consensus", { hasGrown: true, isLearner: false }],
  ["as a learner after a membership change that used joint consensus", { hasGrown: true, isLearner: true }],
])(
  "an etcd member joins %s, and keeps the data after all Kvorum members are removed",
  async (_, { hasGrown, isLearner }) => {
    const cluster = await startCluster({ binary: serverBinary("source"), size: 1, flags });
    await cluster.member(0).client.put("before", "");
    const driver = new MembershipDriver(cluster);
    if (hasGrown) await driver.promote(await driver.addLearner());
    const kvorumMembers = [...cluster.members];
    for (const member of kvorumMembers) onTestFinished(() => member.kill());

    const etcd = await driver.add({ isLearner, binary: serverBinary("etcd") });
    if (isLearner) await driver.promote(etcd);
    for (const member of kvorumMembers) await driver.remove(member);
    await etcd.client.put("after", "", 10_000);
    await etcd.stop();
    await cluster.start();
    const { kvs } = await etcd.client.range({ key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) }, 10_000);
    expect(kvs.map(({ key }) => Buffer.from(key).toString())).toEqual(["after", "before"]);
    expect(await driver.list()).toHaveLength(1);
  },
);

test("a cluster with a standby refuses an etcd member", () => expectRefusedBesideStandby(serverBinary("etcd-3.7")));
