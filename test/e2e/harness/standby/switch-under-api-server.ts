import { mkdtempSync } from "node:fs";
import { join } from "node:path";
import { seededRandom } from "#/server/lib/base/prng.ts";
import { ControlPlaneProgram } from "#/test/external/server/api/control-plane/control-plane-program.ts";
import { ElectedController } from "#/test/external/server/api/control-plane/elected-controller.ts";
import { logCounts } from "#/test/external/server/api/control-plane/log-counts.ts";
import { ResourceWatcher } from "#/test/external/server/api/control-plane/resource-watcher.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";
import { startApiServerOn } from "../start-api-server-on.ts";
import { ONE_WAY_MS } from "./site-link.ts";
import { writeDuring } from "./write-during.ts";

const PATH = "/api/v1/namespaces/default/configmaps";
const MAX_PAUSE_MS = 2000;

/** Switches over and back under a kube-apiserver in `east`, whose endpoints are these Services of each site. */
export async function switchUnderApiServer(two, label, serviceSuffixes) {
  const { test, sites } = two;
  await using cleanUp = new AsyncDisposableStack();
  const folder = mkdtempSync(join(two.folder, "plane-"));
  await sites.east.applyKvorum("EtcdUser", "apiserver", { clusterRef: { name: "east" }, roles: ["root"] });
  await sites.east.kubectl("wait", "etcduser/apiserver", "--for=condition=Ready");
  const tls = await sites.east.certificate("apiserver", "");
  const services = Object.entries(sites).flatMap(([name, site]) =>
    serviceSuffixes.map((suffix) => ({ site, name: `${name}-${suffix}`, delayMs: name === "west" ? ONE_WAY_MS : 0 })),
  );
  const { api, apiServer, kubeconfig } = await startApiServerOn(services, tls, folder, cleanUp);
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
