import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { EtcdBackupStatus } from "#/operator/types/backup/etcd-backup.ts";
import { addresses } from "#/tools/kubernetes/layout.ts";
import { AZURE_ACCOUNT, AZURE_CONTAINER, AZURE_KEY, startAzurite } from "#/test/support/backup/azurite.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";
import type { Scenario } from "../harness/scenario.ts";
import type { TestCase } from "../harness/test-case.ts";
import { backUpAndRestoreIn } from "./backup.ts";

/**
 * Backs up to Azure Blob Storage and restores the backup. It uses the Azurite emulator, which listens on the host's end
 * of the network link to the Kubernetes node.
 */
export const scenario: Scenario = {
  title: "a backup to Azure Blob Storage, restored into a second cluster",
  run: async (test) => {
    const folder = mkdtempSync(join(tmpdir(), "kvorum-azurite-"));
    const azurite = await startAzurite(folder, { host: addresses.host });
    const createStore = async (name: string, { accountKey = AZURE_KEY, container = AZURE_CONTAINER } = {}) => {
      await test.apply({ apiVersion: "v1", kind: "Secret", metadata: { name }, stringData: { accountKey } });
      const location = { account: AZURE_ACCOUNT, container, endpoint: azurite.endpoint };
      await test.applyKvorum("EtcdBackupStore", name, { azure: { ...location, credentialsSecretRef: { name } } });
    };
    try {
      await createStore("azure");
      await backUpAndRestoreIn(test, "azure");
      await createStore("wrong-key", { accountKey: btoa("wrong") });
      await checkFailure(test, "wrong-key", /StoreRefused: .*check the store's credentials/);
      await createStore("no-container", { container: "nowhere" });
      await checkFailure(test, "no-container", /StoreInvalid: .*create the container/);
    } finally {
      await azurite.stop();
      rmSync(folder, { recursive: true });
    }
  },
};

async function checkFailure(test: TestCase, store: string, expected: RegExp): Promise<void> {
  await test.applyKvorum("EtcdBackup", store, { clusterRef: { name: "x" }, storeRef: { name: store } });
  const { conditions = [] } = await waitUntil(
    `the backup to ${store} fails`,
    async () => {
      const status = (await test.objects.custom<{ status?: EtcdBackupStatus }>("etcdbackups", store))?.status;
      return status?.phase === "Failed" ? status : undefined;
    },
    { timeoutMs: 120_000, everyMs: 500 },
  );
  const texts = conditions.map(({ reason, message }) => `${reason}: ${message}`);
  test.check(
    texts.some((text) => expected.test(text)),
    `${store} has a condition with the cause: ${texts.join("; ")}`,
  );
}
