import { mkdtempSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { seededRandom } from "../../../../server/base/prng.ts";
import { ControlPlaneProgram } from "../../../suites/control-plane/control-plane-program.ts";
import { ElectedController } from "../../../suites/control-plane/elected-controller.ts";
import { logCounts } from "../../../suites/control-plane/log-counts.ts";
import { ResourceWatcher } from "../../../suites/control-plane/resource-watcher.ts";
import { startApiServer } from "../../../suites/control-plane/start-control-plane.ts";
import { waitUntil } from "../../../support/time/wait-until.ts";
import { ONE_WAY_MS, serviceAddress, startRelay } from "./site-link.ts";
import { writeDuring } from "./write-during.ts";

const PATH = "/api/v1/namespaces/default/configmaps";
const MAX_PAUSE_MS = 2000;

/** Switches over and back under a kube-apiserver in `east`, whose endpoints are these Services of each site. */
export async function switchUnderApiServer(two, label, serviceSuffixes) {
  const { test } = two;
  await using cleanUp = new AsyncDisposableStack();
  const folder = mkdtempSync(join(two.folder, "plane-"));
  const store = await storeAccess(two, cleanUp, folder, serviceSuffixes);
  const { api, apiServer, kubeconfig } = await startApiServer({ folder, ...store, compactionMs: 300_000 });
  cleanUp.defer(() => apiServer.stop());
  cleanUp.defer(() => api.close());
  const flags = [`--kubeconfig=${kubeconfig("system:kube-scheduler")}`, "--secure-port=0"];
  const scheduler = new ControlPlaneProgram(folder, "kube-scheduler", flags);
  cleanUp.defer(() => scheduler.stop());
  const controller = new ElectedController(api, scheduler);
  const seen = new Set();
  const watcher = new ResourceWatcher(
    api,
    { path: PATH },
    { random: seededRandom(1), onObject: ({ metadata }) => seen.add(metadata.name) },
  );
  watcher.start();
  cleanUp.defer(() => watcher.stop());
  await controller.lead();
  const logStart = apiServer.log.length;
  for (const site of ["west", "east"]) {
    const prefix = `${label}-${site}-`;
    const create = (number) => api.call("POST", PATH, { body: { metadata: { name: prefix + number } } });
    const { count, errors, summary, longestMs } = await writeDuring(create, () => two.switchTo(site));
    test.check(errors.length === 0, `through the ${label}, ${summary}`);
    test.checkFigure(longestMs < MAX_PAUSE_MS, `the longest write took ${longestMs.toFixed(0)} ms`);
    await waitUntil("the watcher has the last write", () => seen.has(prefix + (count - 1)) || undefined);
    const stored = (await api.list(PATH)).items.filter(
      ({ metadata: { name } }) => name.startsWith(prefix) && seen.has(name),
    );
    test.check(stored.length === count, `${stored.length} of them are stored, and have reached the watcher`);
  }
  const refills = logCounts(apiServer.log.slice(logStart))["watch cache refilled"];
  test.check(watcher.relists + refills === 0, `${watcher.relists} watchers and ${refills} watch caches listed again`);
  test.check(await controller.hasKeptLeadership(), "the scheduler has kept its leadership");
}

/** The endpoints are relays on loopback, because the members' certificates have no other IP address. */
async function storeAccess({ sites }, cleanUp, folder, serviceSuffixes) {
  await sites.east.applyKvorum("EtcdUser", "apiserver", { clusterRef: { name: "east" }, roles: ["root"] });
  await sites.east.kubectl("wait", "etcduser/apiserver", "--for=condition=Ready");
  const tls = await sites.east.certificate("apiserver", "");
  const [caFile, certFile, keyFile] = ["ca", "cert", "key"].map((part) => {
    writeFileSync(join(folder, part), tls[part]);
    return join(folder, part);
  });
  const storeUrls = [];
  for (const [name, site] of Object.entries(sites))
    for (const suffix of serviceSuffixes) {
      const target = { host: await serviceAddress(site, `${name}-${suffix}`), port: 2379 };
      const port = await startRelay(cleanUp, { host: "127.0.0.1", port: 0 }, target, name === "west" ? ONE_WAY_MS : 0);
      storeUrls.push(`https://127.0.0.1:${port}`);
    }
  return { storeUrls, storeTls: { caFile, certFile, keyFile } };
}
