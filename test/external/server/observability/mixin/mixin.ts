import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { goModuleSource } from "#/tools/programs/go-binaries.ts";
import { mixinBinaries } from "#/tools/programs/mixin-binaries.ts";
import { Client } from "#/server/client/client.ts";
import { Cluster } from "#/test/support/members/cluster.ts";
import { bytes } from "#/test/support/clients/etcd-client.ts";
import { Prometheus, promtoolError, selectorsOf } from "#/test/support/metrics/prometheus.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import { parseNumber, serverOption, suiteCommand } from "#/test/support/harness/suite-command.ts";
import { Verdicts } from "#/test/support/harness/verdicts.ts";
import { JOB, Mixin } from "./mixin-rules.ts";
import { PINS } from "#/tools/pins.ts";

const values = suiteCommand(
  "mixin",
  `Renders etcd's alerts and dashboards (contrib/mixin), has promtool check the rules, runs three members with traffic, of which
one is down for a while, and a Prometheus that scrapes them. Then every alert has been evaluated without an error, every
selector of alerts and dashboards finds a series (so that thresholds do not count), and every query of the dashboards does.`,
)
  .option("--seconds <n>", "duration of the traffic", parseNumber, 60)
  .addOption(serverOption())
  .parse()
  .opts();

const ETCD_MODULE = `go.etcd.io/etcd/v3@v${PINS.etcdRootModule.version}`;
const PUT_EVERY_MS = 10;
/** The fraction of the time for which one member is down, so that there are failures to count. */
const DOWNTIME_FRACTION = 0.2;

const verdicts = new Verdicts();
const folder = mkdtempSync(join(tmpdir(), "kvorum-mixin-"));

await verdicts.conclude(async () => {
  try {
    await checkMixin();
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
});

async function checkMixin(): Promise<void> {
  const binaries = mixinBinaries();
  const mixin = new Mixin({ binaries, source: join(goModuleSource(ETCD_MODULE), "contrib/mixin"), folder });
  const rules = mixin.writeRules();
  const problem = promtoolError(binaries, ["check", "rules", rules]);
  verdicts.check(problem === undefined, `promtool check rules${problem === undefined ? "" : `: ${problem}`}`);
  const binary = serverBinary(values.server);
  const cluster = await Cluster.create({ binary, size: 3, flags: ["--metrics", "extensive"] });
  let prometheus: Prometheus | undefined;
  try {
    await cluster.start();
    const targets = cluster.endpoints.map((url) => new URL(url).host);
    const jobs = [{ job_name: JOB, static_configs: [{ targets }] }];
    prometheus = await Prometheus.start({ binaries, folder, rules, jobs });
    await generateTraffic(cluster, values.seconds * 1000);
    await checkQueries(prometheus, mixin);
  } finally {
    prometheus?.stop();
    await cluster.destroy();
  }
}

/** Generates puts, reads and a watch, while one member is killed and later restarted. */
async function generateTraffic(cluster: Cluster, durationMs: number): Promise<void> {
  const client = new Client({ endpoints: [cluster.member(0).clientUrl] });
  const watch = client.watch.watch();
  await watch.send({ requestUnion: { case: "createRequest", value: { key: bytes("k") } } });
  const read = readAll(watch);
  const victim = cluster.member(2);
  await victim.kill();
  await writeFor(client, durationMs * DOWNTIME_FRACTION);
  victim.start();
  await victim.ready();
  await writeFor(client, durationMs * (1 - DOWNTIME_FRACTION));
  watch.cancel();
  await read;
  client.close();
}

/** Reads the stream until it is canceled or its member goes down, and returns the number of responses. */
async function readAll(stream: AsyncIterable<unknown>): Promise<number> {
  let count = 0;
  try {
    for await (const response of stream) if (response !== undefined) count++;
  } catch {
    return count;
  }
  return count;
}

async function writeFor(client: Client, durationMs: number): Promise<void> {
  const deadlineMs = performance.now() + durationMs;
  for (let i = 0; performance.now() < deadlineMs; i++) {
    // Requests may fail, because the killed member may have been the leader.
    await client.kv.put({ key: bytes("k"), value: bytes(String(i)) }).catch(() => undefined);
    if (i % 10 === 0) await client.kv.range({ key: bytes("k") }).catch(() => undefined);
    await sleep(PUT_EVERY_MS);
  }
}

async function checkQueries(prometheus: Prometheus, mixin: Mixin): Promise<void> {
  for (const { name, health, lastError } of await prometheus.rules()) {
    verdicts.check(health === "ok", `alert ${name} is evaluated${lastError ? `: ${lastError}` : ""}`);
  }
  for (const { origin, text } of [...mixin.alerts, ...mixin.queries]) {
    const selectors = selectorsOf(text);
    verdicts.check(selectors.length > 0, `${origin} selects series`);
    for (const selector of selectors) {
      const count = await prometheus.count(selector);
      verdicts.check(count > 0, `${origin}: ${String(count)} series of ${selector}`);
    }
  }
  for (const { origin, text } of mixin.queries) {
    const count = await prometheus.count(text);
    verdicts.check(count > 0, `${origin}: ${String(count)} results of ${text.replaceAll(/\s+/g, " ").trim()}`);
  }
}
