import { mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { waitUntil } from "#/test/support/time/wait-until.ts";
import { createReadmeCluster } from "../harness/readme-cluster.ts";
import { runPlugin } from "../harness/run-plugin.ts";
import { startApiServerOn } from "../harness/start-api-server-on.ts";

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

async function runApiServer(test) {
  await using cleanUp = new AsyncDisposableStack();
  const { path: folder } = cleanUp.use(mkdtempDisposableSync(join(tmpdir(), "kvorum-plane-")));
  const tls = await test.certificate("example-connection", "");
  const { api } = await startApiServerOn([{ site: test, name: "example-client" }], tls, folder, cleanUp);
  for (let number = 0; number < 50; number++)
    await api.call("POST", PATH, { body: { metadata: { name: `m${number}` } } });
  const { items } = await waitUntil("the API server lists", () => api.list(PATH));
  const count = items.filter(({ metadata }) => /^m\d+$/.test(metadata.name)).length;
  test.check(count === 50, `a kube-apiserver has stored ${count} objects`);
}
