import type { Scenario } from "../harness/scenario.ts";
import { RENEWAL_LIMIT_MS, describeVolumes } from "../harness/volume-renewal.ts";

/** Tests a volume renewal, in which the operator replaces the members one at a time to give them new volumes. */
export const scenario: Scenario = {
  title: "changing to another StorageClass and a smaller size replaces the volumes under writes",
  run: async (test) => {
    const cluster = await test.createCluster("x", { replicas: 3 });
    await cluster.waitUntilSettled(3);
    await cluster.patch({ storage: { renewal: "Automatic", storageClassName: "expandable", size: "512Mi" } });
    const time = await cluster.waitUntilSettled(3, RENEWAL_LIMIT_MS);
    const volumeSummary = await describeVolumes(test);
    test.check(
      volumeSummary.trim() === "expandable/512Mi ".repeat(3).trim(),
      `after ${time} the volumes are ${volumeSummary}`,
    );
    test.check(cluster.observer.allMemberIds().size === 6, "each member was replaced once");
    for (const { name, client } of await cluster.servingMembers(3)) {
      const { dbSizeQuota } = await client.maintenance.status({});
      test.check(Number(dbSizeQuota) === 2 ** 28, `${name} has a quota of ${String(dbSizeQuota)}`);
    }
    test.report(`the longest write gap was ${cluster.observer.writer.longestGapMs().toFixed(0)} ms`);
  },
};
