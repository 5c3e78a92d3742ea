import { Client } from "#/server/client/client.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";
import { followRunbook, waitForReason } from "../harness/follow-runbook.ts";
import type { Scenario } from "../harness/scenario.ts";
import { RENEWAL_LIMIT_MS } from "../harness/volume-renewal.ts";

const QUOTA_BYTES = 2 * 1024 * 1024;

/**
 * Three members reach their quota, and a user follows the NoSpace runbook. The user's etcdctl connects to only one
 * member, as it would through the Service.
 */
export const scenario: Scenario = {
  title:
    "the NoSpace runbook frees space on all three members, also with one down, and a renewal works during the alarm",
  run: async (test) => {
    const spec = {
      replicas: 3,
      server: { quotaBackendBytes: "2Mi" },
      maintenance: { defragment: "Disabled" },
      tls: { mode: "Disabled" },
    } as const;
    const cluster = await test.createCluster("x", spec, { writesPerSecond: 0 });
    await cluster.waitUntilSettled(3);
    const firstEndpoint = async () => `http://${(await cluster.pod(0)).status?.podIP ?? ""}:2379`;
    const endpoint = await firstEndpoint();
    const client = new Client({ endpoints: [endpoint] });
    try {
      const put = (): Promise<unknown> => client.kv.put({ key: Buffer.from("k"), value: Buffer.alloc(200_000) });
      await waitUntil("a write is refused", () => put().then(() => undefined, String));
      await waitForReason(test, "Ready", "NoSpace");
      await followRunbook(test, "no-space.md#free-space", { ETCDCTL_ENDPOINTS: endpoint });
      await waitForReason(test, "Ready", "ClusterAvailable");
      for (let n = 0; n < 3; n++) await put();
      for (const member of await cluster.servingMembers(3)) {
        const { dbSize, errors } = await member.client.maintenance.status({});
        test.check(
          dbSize < QUOTA_BYTES / 2 && errors.length === 0,
          `${member.name} has ${String(dbSize)} bytes and no alarm`,
        );
      }
      await waitUntil("a write is refused", () => put().then(() => undefined, String));
      await cluster.withMemberDown(2, async () => {
        await followRunbook(test, "no-space.md#free-space", { ETCDCTL_ENDPOINTS: endpoint });
        await put();
      });
      await waitUntil("a write is refused", () => put().then(() => undefined, String));
    } finally {
      client.close();
    }
    await cluster.patch({ storage: { renewal: "Automatic", size: "2Gi" } });
    await cluster.waitFor("the volumes have grown", (object) => object.status?.volumeSize === "2Gi", RENEWAL_LIMIT_MS);
    await waitForReason(test, "Ready", "NoSpace");
    await followRunbook(test, "no-space.md#free-space", { ETCDCTL_ENDPOINTS: await firstEndpoint() });
    await cluster.waitUntilSettled(3);
  },
};
