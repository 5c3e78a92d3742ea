import { findCondition } from "../harness/cluster-under-test.ts";
import type { Scenario } from "../harness/scenario.ts";

const RENEWAL_LIMIT_MS = 480_000;

const describeVolumes = (test) =>
  test.kubectl(
    "get",
    "pvc",
    "--output=jsonpath={range .items[*]}{.spec.storageClassName}/{.status.capacity.storage} {end}",
  );

/** Tests a volume renewal, in which the operator replaces the members one at a time to give them new volumes. */
export const renewVolumes: Scenario = {
  id: "renewal",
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
    for (const { name, client } of await cluster.servingMembers()) {
      const { dbSizeQuota } = await client.maintenance.status({});
      test.check(Number(dbSizeQuota) === 2 ** 28, `${name} has a quota of ${String(dbSizeQuota)}`);
    }
    test.report(`the longest write gap was ${cluster.observer.writer.longestGapMs().toFixed(0)} ms`);
  },
};

export const revertRenewal: Scenario = {
  id: "renewal-revert",
  title: "a nonexistent StorageClass halts the renewal, and reverting it repairs the cluster",
  run: async (test) => {
    const cluster = await test.createCluster("x", { replicas: 3 });
    await cluster.waitUntilSettled(3);
    const claimsBefore = await cluster.claims();
    await cluster.patch({ storage: { renewal: "Automatic", storageClassName: "missing" } });
    const { status } = await cluster.waitFor("the new claim is pending", (object) => {
      return (
        object.status?.voters === 2 && /unbound/.test(findCondition(object.status.conditions, "Ready")?.message ?? "")
      );
    });
    test.report(`the renewal waits: ${findCondition(status?.conditions, "Ready")?.message ?? ""}`);
    await cluster.patch({ storage: { renewal: null, storageClassName: null } });
    await cluster.waitUntilSettled(3);
    const unchangedClaims = [...(await cluster.claims())].filter(([name, uid]) => claimsBefore.get(name) === uid);
    test.check(
      unchangedClaims.length === 2,
      `two volumes are unchanged, and the volumes are ${await describeVolumes(test)}`,
    );

    await cluster.patch({ storage: { renewal: "Automatic", size: "2Gi" } });
    await cluster.waitFor("the volumes have grown", (object) => object.status?.volumeSize === "2Gi", RENEWAL_LIMIT_MS);
    await cluster.waitUntilSettled(3);
    test.report(`a renewal grows volumes whose StorageClass cannot expand: ${await describeVolumes(test)}`);
  },
};
