import { must } from "#/server/lib/base/assert.ts";
import { DowngradeRequest_DowngradeAction as Action } from "#/server/lib/proto/gen/rpc_pb.js";
import type { Scenario } from "../harness/scenario.ts";

/** A rolling upgrade from one etcd release to the next, followed by a downgrade. */
export const scenario: Scenario = {
  title: "upgrade from etcd 3.6 compatibility to 3.7, and downgrade again",
  run: async (test) => {
    const cluster = await test.createCluster("x", { replicas: 3, server: { compatibility: "v3.6" } });
    const waitForStorageVersion = (version: string): Promise<unknown> =>
      cluster.waitFor(`the storage version is ${version}`, ({ status }) => status?.storageVersion === version);
    const rollTo = async (compatibility: string): Promise<void> => {
      const uids = (await cluster.pods()).map(({ metadata }) => metadata.uid);
      await cluster.patch({ server: { compatibility } });
      const time = await cluster.waitUntilRecovered(3, uids);
      await waitForStorageVersion(`${compatibility.slice(1)}.0`);
      const { etcdVersion = "" } = await cluster.status();
      test.check(etcdVersion.startsWith(compatibility.slice(1)), `all members report ${etcdVersion} after ${time}`);
    };
    await cluster.waitUntilSettled(3);
    await waitForStorageVersion("3.6.0");
    await rollTo("v3.7");
    const refusal = await cluster.patch({ server: { compatibility: "v3.6" } }).then(() => "", String);
    test.check(refusal.includes("etcdctl downgrade enable 3.6"), "3.6 is refused until the data is downgraded");
    const { client } = must((await cluster.servingMembers())[0], "a member is serving");
    await client.maintenance.downgrade({ action: Action.ENABLE, version: "3.6" });
    await waitForStorageVersion("3.6.0");
    await rollTo("v3.6");
  },
};
