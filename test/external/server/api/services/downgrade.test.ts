import { expect, test } from "vitest";
import { Client } from "#/server/client/client.ts";
import { RpcError } from "#/server/lib/rpc/status.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";
import { startEtcd, startKvorum } from "#/test/support/members/start-members.ts";

const [VALIDATE, ENABLE, CANCEL] = [0, 1, 2];

async function runDowngradeScenario(endpoint: string): Promise<readonly unknown[]> {
  const client = new Client({ endpoints: [endpoint] });
  const results: unknown[] = [];
  const requestDowngrade = async (action: number, version = ""): Promise<void> => {
    try {
      const response = await client.maintenance.downgrade({ action, version });
      results.push([action, version, response.version, response.header?.revision]);
    } catch (error) {
      if (!(error instanceof RpcError)) throw error;
      results.push([action, version, error.code, error.message]);
    }
  };
  const waitForClusterVersion = (version: string) =>
    waitUntil(`the cluster version is ${version}`, async () => {
      const versions = (await (await fetch(`${endpoint}/version`)).json()) as { readonly etcdcluster: string };
      return versions.etcdcluster === version ? true : undefined;
    });
  const recordStatus = async (): Promise<void> => {
    const { downgradeInfo } = await client.maintenance.status({});
    results.push([downgradeInfo?.enabled, downgradeInfo?.targetVersion]);
  };
  await waitForClusterVersion("3.6.0");
  for (const version of [
    "3.5",
    "3.5.0",
    "3.5.7",
    "3.5.0-rc.1",
    "3.4.0",
    "3.6.0",
    "3.7.0",
    "2.5.0",
    "",
    "3",
    "v3.5",
    "3.5.x",
  ]) {
    await requestDowngrade(VALIDATE, version);
  }
  await requestDowngrade(7, "3.5.0");
  await requestDowngrade(CANCEL);
  await requestDowngrade(ENABLE, "3.4.0");
  await recordStatus();
  await requestDowngrade(ENABLE, "3.5.0");
  await recordStatus();
  await requestDowngrade(VALIDATE, "3.6.0");
  await waitForClusterVersion("3.5.0");
  await requestDowngrade(VALIDATE, "3.4.0");
  await requestDowngrade(ENABLE, "3.4.0");
  await requestDowngrade(CANCEL);
  await recordStatus();
  await waitForClusterVersion("3.6.0");
  await requestDowngrade(VALIDATE, "3.5.0");
  client.close();
  return results;
}

test("validates, enables and cancels a downgrade as etcd does", async () => {
  const servers = await Promise.all([startEtcd(tempFolder()), startKvorum(tempFolder())]);
  const [etcdResults, kvorumResults] = await Promise.all(
    servers.map(({ clientUrl }) => runDowngradeScenario(clientUrl)),
  );
  expect(kvorumResults).toEqual(etcdResults);
});
