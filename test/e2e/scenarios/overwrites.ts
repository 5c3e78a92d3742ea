import { setTimeout as sleep } from "node:timers/promises";
import type { Scenario } from "../harness/scenario.ts";
import { MEBIBYTE, VALUE, PLAINTEXT_SPEC, withClient, put } from "../harness/large-writes.ts";

/** Overwrites a few keys continuously. Any rejected write fails the scenario. */
export const scenario: Scenario = {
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
