import { execFileSync } from "node:child_process";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { delimiter, dirname, join } from "node:path";
import { etcdctlBinary } from "#/tools/programs/etcd-binaries.ts";
import { Cluster } from "#/test/support/members/cluster.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import { metricFamilies } from "#/test/support/metrics/metric-families.ts";
import { freePorts } from "#/test/support/network/free-ports.ts";
import { TestCA } from "#/test/support/tls/certificates.ts";
import { startApiServer } from "#/test/external/server/api/control-plane/start-control-plane.ts";
import type { Recipe } from "./recipe.ts";

/** Starts three members with authentication, as the recipe says. `cleanUp` stops everything that is started on them. */
export async function startSharedStore(recipe: Recipe, folder: string, cleanUp: AsyncDisposableStack) {
  const ca = await TestCA.make(folder, "store");
  const certificate = async (user: string) => ({
    caFile: ca.caFile,
    ...(await ca.issue(user, ["127.0.0.1", "localhost"])),
  });
  const root = await certificate("root");
  const cluster = await Cluster.create({ binary: serverBinary("kvorum"), size: 3, tls: root });
  cleanUp.defer(() => cluster.destroy());
  const metricsUrls = (await freePorts(3)).map((port) => `http://127.0.0.1:${String(port)}`);
  for (const [index, member] of cluster.members.entries()) {
    writeFileSync(join(member.folder, "policy.yaml"), JSON.stringify(recipe.policy));
    member.start(...recipe.memberFlags(member.folder), `--listen-metrics-urls=${metricsUrls[index]}`);
  }
  await cluster.start();
  execFileSync("sh", ["-ec", recipe.userScript], {
    env: {
      PATH: `${dirname(etcdctlBinary())}${delimiter}${process.env["PATH"] ?? ""}`,
      ETCDCTL_ENDPOINTS: cluster.endpoints.join(","),
      ETCDCTL_CACERT: root.caFile,
      ETCDCTL_CERT: root.certFile,
      ETCDCTL_KEY: root.keyFile,
    },
  });
  return {
    cluster,
    async startTenant(tenant: string) {
      const options = {
        folder: join(folder, tenant),
        storeUrls: cluster.endpoints,
        storeTls: await certificate(tenant),
      };
      mkdirSync(options.folder, { recursive: true });
      // The recipe's flags come last, and must turn this compaction off.
      const started = await startApiServer({ ...options, compactionMs: 5000 }, recipe.apiServerFlags(tenant));
      cleanUp.defer(() => (started.api.close(), started.apiServer.stop()));
      return started;
    },
    /** Returns the samples of a metric on all members. */
    async samples(name: string) {
      const texts = await Promise.all(metricsUrls.map(async (url) => (await fetch(`${url}/metrics`)).text()));
      return texts.flatMap((text) => metricFamilies(text).get(name)?.samples ?? []);
    },
    auditLines: () =>
      cluster.members
        .flatMap((member) => readFileSync(join(member.folder, "audit.log"), "utf8").split("\n").filter(Boolean))
        .map((line) => JSON.parse(line)),
  };
}

export type SharedStore = Awaited<ReturnType<typeof startSharedStore>>;
