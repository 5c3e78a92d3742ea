import { findCondition } from "../harness/cluster-under-test.ts";
import type { Scenario } from "../harness/scenario.ts";
import { RENEWAL_LIMIT_MS, describeVolumes } from "../harness/volume-renewal.ts";

export const scenario: Scenario = {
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
