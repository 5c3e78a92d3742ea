import type { Scenario } from "../harness/scenario.ts";

/** After a single edit, six members join one at a time. */
export const scenario: Scenario = {
  title: "scale from 1 member to 7 in one edit",
  run: async (test) => {
    const cluster = await test.createCluster("x", { replicas: 1 });
    await cluster.waitUntilSettled(1);
    await cluster.scale(7);
    const time = await cluster.waitUntilSettled(7);
    test.report(`the cluster has seven voters after ${time}`);
    const memberIdCount = cluster.observer.allMemberIds().size;
    test.check(
      memberIdCount === 7,
      `six members joined, each only once; distinct member IDs: ${String(memberIdCount)}`,
    );
  },
};
