import { checkApplications, manualBlock } from "../harness/move-in-manual.ts";
import { runPlugin } from "../harness/run-plugin.ts";
import type { Scenario } from "../harness/scenario.ts";
import { podAddresses, rootClient, startSourceEtcd, uninstallSourceEtcd } from "../harness/source-etcd.ts";

/** Imports the data of an existing etcd, which is installed like Bitnami's Helm chart, into a new EtcdCluster. */
export const scenario: Scenario = {
  title: "kubectl kvorum import copies a default Bitnami-style release, as the manual describes",
  needsS3: true,
  run: async (test) => {
    using cleanUp = new DisposableStack();
    const source = cleanUp.adopt(rootClient(...(await startSourceEtcd(test, 1))), (client) => client.close());
    const { ID } = await source.lease.leaseGrant({ TTL: 3600n });
    const key = Buffer.from("/shop/a");
    await source.kv.put({ key, value: Buffer.from("a"), lease: ID });
    const flags = ["--endpoints=etcd:2379", "--size=1Gi"];
    const refusedImport = await runPlugin(test, ["import", "never", ...flags]);
    test.check(
      refusedImport.code === 1 && /role root/.test(refusedImport.stderr),
      `without a password it is refused${refusedImport.text}`,
    );
    const command = manualBlock(test, "kubectl kvorum import")
      .trim()
      .split(/[\s\\]+/)
      .slice(2);
    const imported = await runPlugin(test, [...command, "--size=1Gi"]);
    test.check(
      imported.code === 0 && /was not written to/.test(imported.stdout),
      `the import succeeds${imported.text}`,
    );
    const addresses = await podAddresses(test, "kvorum.io/cluster=main,kvorum.io/serving=true");
    const copy = cleanUp.adopt(rootClient(...addresses), (client) => client.close());
    const [[original], [copied]] = [(await source.kv.range({ key })).kvs, (await copy.kv.range({ key })).kvs];
    test.check(
      copied.modRevision === original.modRevision && copied.lease === ID,
      "a client without TLS logs in as before, and finds the key with its lease",
    );
    await uninstallSourceEtcd(test);
    await checkApplications(test);
  },
};
