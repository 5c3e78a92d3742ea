import { findCondition } from "../harness/cluster-under-test.ts";
import type { Scenario } from "../harness/scenario.ts";

/** A three-member cluster hibernates, and resumes with the same members and claims. */
export const scenario: Scenario = {
  title: "3 → 0 → 3",
  run: async (test) => {
    const cluster = await test.createCluster("x", { replicas: 3 });
    await cluster.waitUntilSettled(3);
    const [members, claims, { clusterID }] = [
      await cluster.memberIds(),
      await cluster.claims(),
      await cluster.status(),
    ];
    await cluster.scale(0);
    const { status } = await cluster.waitFor(
      "it is hibernated",
      (object) => findCondition(object.status?.conditions, "Hibernated")?.status === "True",
    );
    test.check(
      findCondition(status?.conditions, "Available")?.status === "False",
      "the cluster is Hibernated and not Available",
    );
    test.check((await cluster.pods()).length === 0, "no pod is left");
    const revision = Math.max(...cluster.observer.writer.writes.map((write) => write.revision));
    await cluster.scale(3);
    const time = await cluster.waitUntilSettled(3);
    const [membersAfter, claimsAfter, resumedStatus] = [
      await cluster.memberIds(),
      await cluster.claims(),
      await cluster.status(),
    ];
    test.check(
      resumedStatus.clusterID === clusterID,
      `resumed after ${time} as cluster ${String(resumedStatus.clusterID)}`,
    );
    test.check(
      [...members].every(([name, id]) => membersAfter.get(name) === id),
      "the members are the same",
    );
    test.check(
      [...claims].every(([name, uid]) => claimsAfter.get(name) === uid),
      "the claims are the same",
    );
    const [first] = await cluster.servingMembers();
    const response = await first?.client.kv.range({ key: Buffer.of(0) });
    test.check(
      Number(response?.header?.revision) >= revision,
      `the revision has not decreased: ${String(response?.header?.revision)} after ${String(revision)}`,
    );
  },
};
