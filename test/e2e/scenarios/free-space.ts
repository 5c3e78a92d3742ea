import { waitUntil } from "#/test/support/time/wait-until.ts";
import { findCondition } from "../harness/cluster-under-test.ts";
import { waitForReason } from "../harness/follow-runbook.ts";
import type { Scenario } from "../harness/scenario.ts";
import { MEBIBYTE, PLAINTEXT_SPEC, withClient, put } from "../harness/large-writes.ts";

export const scenario: Scenario = {
  title: "a full cluster recovers by itself after its user deletes keys and compacts",
  run: async (test) => {
    const cluster = await test.createCluster(
      "x",
      { ...PLAINTEXT_SPEC, server: { quotaBackendBytes: "8Mi" } },
      { writesPerSecond: 0 },
    );
    await cluster.waitUntilSettled(3);
    await withClient(cluster, async (client) => {
      let keyCount = 0;
      await waitUntil("a write is refused", () => put(client, `k${String(keyCount++)}`).then(() => undefined, String));
      await waitForReason(test, "Ready", "NoSpace");
      const message = findCondition((await cluster.status()).conditions, "SpaceLow")?.message ?? "";
      test.check(
        /uses \d+% of its quota of 8Mi.*Delete keys/.test(message),
        `SpaceLow names the live keys as the cause: ${message}`,
      );
      await client.kv.deleteRange({ key: Buffer.from("k"), rangeEnd: Buffer.from("l") });
      const { header } = await client.kv.range({ key: Buffer.from("k") });
      await client.kv.compact({ revision: header?.revision, physical: true });
      await waitForReason(test, "Ready", "ClusterAvailable");
      await put(client, "again");
    });
    await waitForReason(test, "SpaceLow", "EnoughSpace");
    for (const { name, client } of await cluster.servingMembers(3)) {
      const { dbSize, errors } = await client.maintenance.status({});
      test.check(dbSize < MEBIBYTE && errors.length === 0, `${name} has ${String(dbSize)} bytes and no alarm`);
    }
    const events = [
      ...(await cluster.waitForEvents("DefragmentationStarted")),
      ...(await cluster.waitForEvents("AlarmDisarmed")),
    ];
    test.report(`events report the recovery: ${events.map(({ note }) => note).join("; ")}`);
  },
};
