import type { Scenario } from "../harness/scenario.ts";

/** All pods are deleted at once. The members must restart with the same IDs and volumes. */
export const scenario: Scenario = {
  title: "delete all three pods at once",
  run: async (test) => {
    const cluster = await test.createCluster("x", { replicas: 3 });
    await cluster.waitUntilSettled(3);
    const [members, claims] = [await cluster.memberIds(), await cluster.claims()];
    const uids = (await cluster.pods()).map(({ metadata }) => metadata.uid);
    await cluster.deletePods(0, 1, 2);
    const time = await cluster.waitUntilRecovered(3, uids);
    const [membersAfter, claimsAfter] = [await cluster.memberIds(), await cluster.claims()];
    test.check(
      [...members].every(([name, id]) => membersAfter.get(name) === id),
      `after ${time} all members are back with their IDs`,
    );
    test.check(
      [...claims].every(([name, uid]) => claimsAfter.get(name) === uid),
      "the claims are the same",
    );
    test.check(cluster.observer.allMemberIds().size === 3, "no member was added or removed");
  },
};
