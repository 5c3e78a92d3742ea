import { findCondition } from "../harness/cluster-under-test.ts";
import type { Scenario } from "../harness/scenario.ts";
import { describeVolumes } from "../harness/volume-renewal.ts";
import { waitForVerifiedBackup } from "../harness/wait-for-phase.ts";

const MISTAKEN = {
  replicas: 3,
  storage: { size: "1Gi", storageClassName: "none" },
  image: { pullPolicy: "Never" },
} as const;

export const scenario: Scenario = {
  title: "a new cluster and a restored one start once their mistaken StorageClass is corrected",
  needsS3: true,
  run: async (test) => {
    await correctClass(await test.createCluster("x", MISTAKEN, { writesPerSecond: 0 }));
    await test.applyKvorum("EtcdBackup", "b", { clusterRef: { name: "x" }, storeRef: { name: "s3" } });
    await waitForVerifiedBackup(test, "b");
    const template = await test.withSecurityDefaults("y", MISTAKEN);
    await test.applyKvorum("EtcdRestore", "r", { source: { backupRef: { name: "b" } }, clusterName: "y", template });
    await test.kubectl("wait", "--for=create", "etcdcluster/y");
    await correctClass(test.observe("y", 0));
    const volumes = await describeVolumes(test);
    test.check(volumes.trim() === "standard/1Gi ".repeat(6).trim(), `every volume has the corrected class: ${volumes}`);
  },
};

async function correctClass(cluster): Promise<void> {
  await cluster.waitFor("the status names the class", ({ status }) =>
    /StorageClass none is Pending/.test(findCondition(status?.conditions, "Ready")?.message ?? ""),
  );
  await cluster.patch({ storage: { renewal: "Automatic", storageClassName: "standard" } });
  await cluster.waitUntilSettled(3);
}
