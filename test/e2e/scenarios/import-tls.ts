import { mkdtempDisposableSync, readFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { TestCA } from "#/test/support/tls/certificates.ts";
import { runPlugin } from "../harness/run-plugin.ts";
import type { Scenario } from "../harness/scenario.ts";
import { TLS_PORT } from "../harness/source-chart.ts";
import { rootClient, startSourceEtcd } from "../harness/source-etcd.ts";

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

export const scenario: Scenario = {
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
