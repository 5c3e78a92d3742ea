import { findCondition } from "../harness/cluster-under-test.ts";
import type { Scenario } from "../harness/scenario.ts";
import { MEBIBYTE, VALUE, PLAINTEXT_SPEC, withClient, put } from "../harness/large-writes.ts";

export const scenario: Scenario = {
  title: "the volumes and the quota grow before they fill",
  run: async (test) => {
    const storage = { size: "256Mi", storageClassName: "expandable", autoGrow: { limit: "1Gi" } } as const;
    const cluster = await test.createCluster("x", { ...PLAINTEXT_SPEC, storage });
    await cluster.waitUntilSettled(3);
    const write = (prefix: string, mebibytes: number) =>
      withClient(cluster, async (client) => {
        for (let n = 0; n < (mebibytes * MEBIBYTE) / VALUE.length; n++) await put(client, `${prefix}${String(n)}`);
      });
    // Including page overhead, this is 82% of the 128Mi quota, so only the last writes cross 80%.
    await write("a", 94);
    await cluster.waitFor("the claims have grown", ({ status }) => status?.volumeSize === "384Mi");
    await cluster.waitFor(
      "the quota has grown",
      ({ status }) => {
        return findCondition(status?.conditions, "SpaceLow")?.message.includes("quota of 192Mi") === true;
      },
      300_000,
    );
    await cluster.waitUntilSettled(3);
    await write("b", 30);
    for (const { name, client } of await cluster.servingMembers(3)) {
      const { dbSize, dbSizeQuota, errors } = await client.maintenance.status({});
      const exceedsOldQuota = dbSize > 128 * MEBIBYTE && Number(dbSizeQuota) === 192 * MEBIBYTE && errors.length === 0;
      test.check(exceedsOldQuota, `${name} has ${String(dbSize)} bytes under a quota of ${String(dbSizeQuota)}`);
    }
    const refusal = await test.refusal(
      "patch",
      "etcdcluster/x",
      "--type=merge",
      "--patch=spec: {storage: {size: 300Mi}}",
    );
    test.check(refusal === undefined, `a size below the grown volumes is accepted: ${refusal ?? "yes"}`);
  },
};
