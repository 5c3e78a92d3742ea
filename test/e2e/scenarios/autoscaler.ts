import { mkdtempDisposableSync, readFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Client } from "#/server/client/client.ts";
import { KVORUM_IMAGE } from "#/tools/kubernetes/image.ts";
import { TestCA } from "#/test/support/tls/certificates.ts";
import type { Scenario } from "../harness/scenario.ts";

/** Returns one of the chart's examples, adapted to the cluster `x` and the image under test. */
const readExample = (name) =>
  readFileSync(`charts/kvorum/examples/${name}.yaml`, "utf8")
    .replaceAll(/image: \S+/g, `image: ${KVORUM_IMAGE}`)
    .replaceAll(/\bexample\b/g, "x");

/** Scales by changing the autoscaler's bounds, because the test Kubernetes has no metrics server. */
export const scenario: Scenario = {
  title:
    "a HorizontalPodAutoscaler scales from 3 to 5 members and back under writes, and the example proxy serves reads",
  run: async (test) => {
    const cluster = await test.createCluster("x", { replicas: 3, tls: { mode: "Required" }, auth: { enabled: false } });
    await cluster.waitUntilSettled(3);
    await test.apply(readExample("autoscaler"));
    for (const size of [5, 3]) {
      const patch = JSON.stringify({ spec: { minReplicas: size, maxReplicas: size } });
      await test.kubectl("patch", "hpa", "x", "--type=merge", `--patch=${patch}`);
      test.report(`${String(size)} members after ${await cluster.waitUntilSettled(size)}`);
    }
    test.check(cluster.observer.allMemberIds().size === 5, "five members joined in total");

    using folder = mkdtempDisposableSync(join(tmpdir(), "kvorum-proxy-"));
    const ca = await TestCA.make(folder.path, "ca");
    const { certFile, keyFile } = await ca.issue("proxy", ["x-proxy"]);
    await test.kubectl("create", "secret", "tls", "x-proxy-tls", `--cert=${certFile}`, `--key=${keyFile}`);
    await test.apply(readExample("grpc-proxy"));
    await test.kubectl("wait", "deployment/x-proxy", "--for=jsonpath={.spec.replicas}=2", "--timeout=100s");
    await test.kubectl("rollout", "status", "deployment/x-proxy", "--timeout=100s");
    const address = await test.kubectl(
      "get",
      "pods",
      "--selector=app=x-proxy",
      "--output=jsonpath={.items[0].status.podIP}",
    );
    const tls = { ...(await test.certificate("x-connection", "x-proxy")), ca: readFileSync(ca.caFile) };
    const client = new Client({ endpoints: [`https://${address}:2379`], tls });
    try {
      const { count } = await client.kv.range({ key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0), countOnly: true });
      test.check(count > 0n, `the proxy counts ${String(count)} keys`);
    } finally {
      client.close();
    }
  },
};
