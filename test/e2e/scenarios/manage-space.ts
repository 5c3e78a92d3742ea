import { setTimeout as sleep } from "node:timers/promises";
import { Client } from "../../../server/client/client.ts";
import { waitUntil } from "../../support/time/wait-until.ts";
import { findCondition, type ClusterUnderTest } from "../harness/cluster-under-test.ts";
import { waitForReason } from "../harness/follow-runbook.ts";
import type { Scenario } from "../harness/scenario.ts";

const MEBIBYTE = 2 ** 20;
const VALUE = Buffer.alloc(MEBIBYTE / 4, 7);
const PLAINTEXT_SPEC = { replicas: 3, tls: { mode: "Disabled" } } as const;

async function withClient(cluster: ClusterUnderTest, use: (client: Client) => Promise<void>): Promise<void> {
  const client = new Client({ endpoints: [`http://${(await cluster.pod(0)).status?.podIP ?? ""}:2379`] });
  try {
    await use(client);
  } finally {
    client.close();
  }
}

const put = (client: Client, key: string) => client.kv.put({ key: Buffer.from(key), value: VALUE });

/** Overwrites a few keys continuously. Any rejected write fails the scenario. */
export const steadyOverwrites: Scenario = {
  id: "overwrites",
  title: "overwrites that total ten times the quota succeed with automatic compaction",
  run: async (test) => {
    const server = { quotaBackendBytes: "16Mi", autoCompaction: { retention: "2s" } } as const;
    const cluster = await test.createCluster("x", { ...PLAINTEXT_SPEC, server });
    await cluster.waitUntilSettled(3);
    await withClient(cluster, async (client) => {
      const puts = (10 * 16 * MEBIBYTE) / VALUE.length;
      for (let n = 0; n < puts; n++) await Promise.all([put(client, `k${String(n % 4)}`), sleep(125)]);
      const { dbSize, errors } = await client.maintenance.status({});
      test.check(
        errors.length === 0,
        `all ${String(puts)} puts succeeded, and the database has ${String(dbSize)} bytes`,
      );
    });
  },
};

export const recoverFromNoSpace: Scenario = {
  id: "free-space",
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
    for (const { name, client } of await cluster.servingMembers()) {
      const { dbSize, errors } = await client.maintenance.status({});
      test.check(dbSize < MEBIBYTE && errors.length === 0, `${name} has ${String(dbSize)} bytes and no alarm`);
    }
    const events = [...(await cluster.events("DefragmentationStarted")), ...(await cluster.events("AlarmDisarmed"))];
    test.check(events.length >= 2, `events report the recovery: ${events.map(({ note }) => note).join("; ")}`);
  },
};

export const growVolumes: Scenario = {
  id: "auto-grow",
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
    for (const { name, client } of await cluster.servingMembers()) {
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
