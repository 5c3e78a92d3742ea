import { expect, test } from "vitest";
import { Membership } from "#/server/lib/proto/gen/kvorum_membership_pb.js";
import { MembershipDriver } from "#/test/support/clients/etcd-membership.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import { startCluster } from "#/test/support/members/start-members.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";

const FLAGS = ["--quota-backend-bytes=1000000", "--bcrypt-cost=4"];
const VALUE = "x".repeat(100_000);

test.each([
  ["a learner", false],
  ["a learner and passwords", true],
  ["a standby", true],
])("the manual's recovery from NOSPACE works with %s, and the log reports the alarm", async (kind, hasAuth) => {
  const cluster = await startCluster({ binary: serverBinary("source"), size: 1, flags: FLAGS });
  const voter = cluster.member(0);
  if (kind === "a standby") {
    const standby = await cluster.add(async (peerUrl) => {
      await voter.client.call(Membership.method.addStandby, { peerUrls: [peerUrl] });
      return [voter];
    });
    standby.start();
  } else await new MembershipDriver(cluster).addLearner();
  const learner = cluster.member(1);
  await learner.ready();
  const etcdctl = (...args: string[]) => voter.etcdctl(...(hasAuth ? ["--user=root:pw"] : []), ...args);
  const learnerHasApplied = () =>
    waitUntil("the learner has applied every write", async () => {
      const [first, second] = [await voter.client.status(), await learner.client.status()];
      return first.raftAppliedIndex === second.raftAppliedIndex;
    });
  await expect(async () => {
    for (;;) await voter.client.put("a", VALUE);
  }).rejects.toThrow("database space exceeded");
  await waitUntil("the alarm is raised", () => voter.etcdctl("alarm", "list").includes("NOSPACE"));
  await learnerHasApplied();
  if (hasAuth) for (const line of ["user add root:pw", "auth enable"]) voter.etcdctl(...line.split(" "));

  etcdctl("compact", "--physical", String(JSON.parse(etcdctl("get", "any", "-w", "json")).header.revision));
  expect(etcdctl("defrag", "--cluster").match(/Finished/g)).toHaveLength(2);
  etcdctl("alarm", "disarm");

  etcdctl("put", "a", VALUE);
  if (kind === "a standby") learner.etcdctl("--user=root:pw", "put", "a", VALUE);
  for (const { clientUrl } of cluster.members) {
    const metrics = await (await fetch(`${clientUrl}/metrics`)).text();
    expect(Number(/^etcd_mvcc_db_total_size_in_bytes (.*)/m.exec(metrics)![1])).toBeLessThan(600_000);
  }
  expect(etcdctl("alarm", "list")).toBe("");
  for (const member of cluster.members) {
    for (const message of ["alarm raised", "alarm disarmed"]) {
      await member.logged(message, 20_000);
      expect(JSON.parse(member.lineWith(message)!)).toMatchObject({ alarm: "NOSPACE", from: expect.any(String) });
    }
  }
});
