import { plugin } from "../harness/plugin.ts";
import type { Scenario } from "../harness/scenario.ts";
import { LOGIN, podAddresses, rootClient, startSourceEtcd } from "../harness/source-etcd.ts";

export const importEtcd: Scenario = {
  id: "import",
  title: "kubectl kvorum import copies a real etcd that has a password",
  needsS3: true,
  run: async (test) => {
    using cleanUp = new DisposableStack();
    const source = cleanUp.adopt(rootClient(...(await startSourceEtcd(test, 1))), (client) => client.close());
    const { ID } = await source.lease.leaseGrant({ TTL: 3600n });
    const key = Buffer.from("/shop/a");
    await source.kv.put({ key, value: Buffer.from("a"), lease: ID });
    const flags = ["--endpoints=etcd:2379", "--size=1Gi"];
    const refused = await plugin(test, ["import", "never", ...flags]);
    test.check(
      refused.code === 1 && /role root/.test(refused.stderr),
      `without a password it is refused${refused.text}`,
    );
    const imported = await plugin(test, [
      "import",
      "x",
      ...flags,
      "--user-secret=etcd",
      `--password-key=${LOGIN.passwordKey}`,
    ]);
    test.check(imported.code === 0 && /was not written to/.test(imported.stdout), `it imports${imported.text}`);
    const addresses = await podAddresses(test, "kvorum.io/cluster=x,kvorum.io/serving=true");
    const copy = cleanUp.adopt(rootClient(...addresses), (client) => client.close());
    const [[was], [is]] = [(await source.kv.range({ key })).kvs, (await copy.kv.range({ key })).kvs];
    test.check(
      is.modRevision === was.modRevision && is.lease === ID,
      "a plain client logs in as before, and finds the key with its lease",
    );
  },
};
