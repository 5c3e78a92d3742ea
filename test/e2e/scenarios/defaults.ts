import { mkdtempDisposableSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { startApiServer } from "../../suites/control-plane/start-control-plane.ts";
import { waitUntil } from "../../support/time/wait-until.ts";
import { createReadmeCluster } from "../harness/readme-cluster.ts";
import { runPlugin } from "../harness/run-plugin.ts";
import { serviceAddress, startRelay } from "../harness/standby/site-link.ts";

const PATH = "/api/v1/namespaces/default/configmaps";

export const scenario = {
  title: "the README's manifest compacts, has requests that yield to a LimitRange, and serves a kube-apiserver",
  run: async (test) => {
    const cluster = await createReadmeCluster(test, 2);
    const { spec, status } = await cluster.pod(0);
    const [{ command, resources }] = spec.containers;
    test.check(command.includes("--auto-compaction-retention=1h"), "the members keep an hour of history");
    test.check(status.qosClass === "Burstable", `the members request ${JSON.stringify(resources.requests)}`);
    const { stdout } = await runPlugin(test, ["status", "example"]);
    test.check(
      /Before production\nNoBackupSchedule: .*\nNoAuthentication: /.test(stdout) &&
        stdout.split("NoBackupSchedule").length === 2,
      "the plugin lists the risks, each once",
    );
    await runApiServer(test);
    await test.checkInvariants(cluster);

    // The API server would refuse the default request for memory, which is above this limit.
    const limits = [{ type: "Container", default: { memory: "240Mi" } }];
    await test.apply({ apiVersion: "v1", kind: "LimitRange", metadata: { name: "small" }, spec: { limits } });
    const uids = (await cluster.pods()).map(({ metadata }) => metadata.uid);
    await cluster.waitUntilRecovered(3, uids);
    const { requests } = (await cluster.pod(0)).spec.containers[0].resources;
    test.check(
      requests.cpu === "100m" && requests.memory === "240Mi",
      `under a LimitRange, the members request ${JSON.stringify(requests)}`,
    );
  },
};

/** The endpoint is a relay on loopback, because the members' certificates have no other IP address. */
async function runApiServer(test) {
  await using cleanUp = new AsyncDisposableStack();
  const { path: folder } = cleanUp.use(mkdtempDisposableSync(join(tmpdir(), "kvorum-plane-")));
  const tls = await test.certificate("example-connection", "");
  const [caFile, certFile, keyFile] = ["ca", "cert", "key"].map((part) => {
    writeFileSync(join(folder, part), tls[part]);
    return join(folder, part);
  });
  const target = { host: await serviceAddress(test, "example-client"), port: 2379 };
  const port = await startRelay(cleanUp, { host: "127.0.0.1", port: 0 }, target, 0);
  const store = { storeUrls: [`https://127.0.0.1:${port}`], storeTls: { caFile, certFile, keyFile } };
  const { api, apiServer } = await startApiServer({ folder, ...store, compactionMs: 300_000 });
  cleanUp.defer(() => apiServer.stop());
  cleanUp.defer(() => api.close());
  for (let number = 0; number < 50; number++)
    await api.call("POST", PATH, { body: { metadata: { name: `m${number}` } } });
  const { items } = await waitUntil("the API server lists", () => api.list(PATH));
  const count = items.filter(({ metadata }) => /^m\d+$/.test(metadata.name)).length;
  test.check(count === 50, `a kube-apiserver has stored ${count} objects`);
}
