import { findCondition, type ClusterUnderTest } from "../harness/cluster-under-test.ts";
import type { Scenario } from "../harness/scenario.ts";
import type { TestCase } from "../harness/test-case.ts";
import { RENEWAL_LIMIT_MS, describeVolumes } from "../harness/volume-renewal.ts";

/** Tests volume renewals, in which the operator replaces the members one at a time to give them new volumes. */
export const scenario: Scenario = {
  title:
    "a renewal halts at a nonexistent StorageClass, grows volumes that cannot expand, and moves to smaller ones of another class",
  run: async (test) => {
    const cluster = await test.createCluster("x", { replicas: 3 });
    await cluster.waitUntilSettled(3);
    await revertMissingClass(test, cluster);
    await growVolumes(test, cluster);
    await changeClassAndShrink(test, cluster);
  },
};

async function revertMissingClass(test: TestCase, cluster: ClusterUnderTest): Promise<void> {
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
}

async function growVolumes(test: TestCase, cluster: ClusterUnderTest): Promise<void> {
  await cluster.patch({ storage: { renewal: "Automatic", size: "2Gi" } });
  await cluster.waitFor("the volumes have grown", (object) => object.status?.volumeSize === "2Gi", RENEWAL_LIMIT_MS);
  await cluster.waitUntilSettled(3);
  test.report(`a renewal grows volumes whose StorageClass cannot expand: ${await describeVolumes(test)}`);
}

async function changeClassAndShrink(test: TestCase, cluster: ClusterUnderTest): Promise<void> {
  const earlierIdCount = cluster.observer.allMemberIds().size;
  await cluster.patch({ storage: { renewal: "Automatic", storageClassName: "expandable", size: "512Mi" } });
  const time = await cluster.waitUntilSettled(3, RENEWAL_LIMIT_MS);
  const volumeSummary = await describeVolumes(test);
  test.check(
    volumeSummary.trim() === "expandable/512Mi ".repeat(3).trim(),
    `after ${time} the volumes are ${volumeSummary}`,
  );
  test.check(cluster.observer.allMemberIds().size === earlierIdCount + 3, "each member was replaced once");
  for (const { name, client } of await cluster.servingMembers(3)) {
    const { dbSizeQuota } = await client.maintenance.status({});
    test.check(Number(dbSizeQuota) === 2 ** 28, `${name} has a quota of ${String(dbSizeQuota)}`);
  }
  test.report(`the longest write gap was ${cluster.observer.writer.longestGapMs().toFixed(0)} ms`);
}
