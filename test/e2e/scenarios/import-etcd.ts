import { mkdtempDisposableSync, readFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { TestCA } from "../../support/tls/certificates.ts";
import { checkApplications, manualBlock } from "../harness/move-in-manual.ts";
import { runPlugin } from "../harness/run-plugin.ts";
import type { Scenario } from "../harness/scenario.ts";
import { TLS_PORT } from "../harness/source-chart.ts";
import {
  SOURCE_CREDENTIALS,
  podAddresses,
  rootClient,
  startSourceEtcd,
  uninstallSourceEtcd,
} from "../harness/source-etcd.ts";

/** Imports the data of an existing etcd, which is installed like Bitnami's Helm chart, into a new EtcdCluster. */
export const importEtcd: Scenario = {
  id: "import",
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

/** Creates the certificate Secrets for the source etcd's server and for its root user. */
async function applyCertificates(test) {
  using folder = mkdtempDisposableSync(join(tmpdir(), "kvorum-import-"));
  const sourceCA = await TestCA.make(folder.path, "source");
  for (const name of ["server", "root"]) {
    const { certFile, keyFile } = await sourceCA.issue(name, ["etcd"]);
    const [ca, cert, key] = [sourceCA.caFile, certFile, keyFile].map((file) => readFileSync(file, "utf8"));
    const metadata = { name, labels: { "kvorum.io/external-etcd": "true" } };
    const stringData = { "ca.crt": ca, "tls.crt": cert, "tls.key": key };
    await test.apply({ apiVersion: "v1", kind: "Secret", metadata, stringData });
  }
}

export const importOverTls: Scenario = {
  id: "import-tls",
  title: "kubectl kvorum import copies etcd 3.5 with the client certificate of root",
  needsS3: true,
  run: async (test) => {
    using cleanUp = new DisposableStack();
    await applyCertificates(test);
    const addresses = await startSourceEtcd(test, 1, { release: "3.5", tls: "secret" });
    const source = cleanUp.adopt(rootClient(...addresses), (client) => client.close());
    await source.kv.put({ key: Buffer.from("/shop/a"), value: Buffer.from("from 3.5") });
    const flags = [`--endpoints=https://etcd:${TLS_PORT}`, "--size=1Gi"];
    const imported = await runPlugin(test, ["import", "x", ...flags, "--tls-secret=root"]);
    test.check(
      imported.code === 0 && /was not written to/.test(imported.stdout),
      `the import succeeds${imported.text}`,
    );
    const mode = await test.kubectl("get", "etcdcluster", "x", "-o=jsonpath={.status.tls.mode}");
    test.check(mode.trim() === "Required", "the new cluster requires TLS");
    const read = await runPlugin(test, ["etcdctl", "x", "--as-root", "--", "get", "/shop/a"]);
    test.check(/from 3\.5/.test(read.stdout), `it has the key${read.text}`);
  },
};

export const importOverAutoTls: Scenario = {
  id: "import-auto-tls",
  title: "kubectl kvorum import copies an etcd whose self-signed certificate is valid only for 0.0.0.0",
  needsS3: true,
  run: async (test) => {
    await startSourceEtcd(test, 1, { tls: "auto" });
    const credentialFlags = [
      `--user-secret=${SOURCE_CREDENTIALS.userSecretRef.name}`,
      `--password-key=${SOURCE_CREDENTIALS.passwordKey}`,
    ];
    const flags = [`--endpoints=https://etcd:${TLS_PORT}`, "--size=1Gi", ...credentialFlags];
    const refusedImport = await runPlugin(test, ["import", "never", ...flags]);
    test.check(
      refusedImport.code === 1 && /--source-skip-verify/.test(refusedImport.stderr),
      `the certificate is rejected, and the error suggests --source-skip-verify${refusedImport.text}`,
    );
    const imported = await runPlugin(test, ["import", "x", ...flags, "--source-skip-verify"]);
    test.check(
      imported.code === 0 && /was not written to/.test(imported.stdout),
      `the import succeeds${imported.text}`,
    );
  },
};
