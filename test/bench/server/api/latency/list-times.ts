import { randomBytes, randomUUID } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Cluster } from "#/test/support/members/cluster.ts";
import { mebibytes, processCpuSeconds, processMemory } from "#/test/support/processes/process-stats.ts";
import { serverBinary, type ServerBinary } from "#/test/support/members/server-binary.ts";
import { parseNumber, serverOption, suiteCommand } from "#/test/support/harness/suite-command.ts";
import { Verdicts } from "#/test/support/harness/verdicts.ts";
import type { KubeApi, KubeList } from "#/test/external/server/api/control-plane/kube-api.ts";
import { makeStoreCertificate, startApiServer } from "#/test/external/server/api/control-plane/start-control-plane.ts";
import { verifyStreaming } from "#/test/external/server/api/control-plane/verify-streaming.ts";

const values = suiteCommand(
  "list-times",
  `Two API servers, one backed by Kvorum and one by etcd 3.7, list their ConfigMaps from the store in turn, without a watch cache.
The targets are etcd's time and etcd's growth in memory.`,
)
  .option("--objects <n>", "ConfigMaps of 1 KiB", parseNumber, 50_000)
  .option("--rounds <n>", "lists on each server", parseNumber, 9)
  .addOption(serverOption())
  .parse()
  .opts();
const binary = serverBinary(values.server);

const PATH = "/api/v1/namespaces/default/configmaps";
const WRITERS = 64;
/** The time for the stores to finish the background work that the writes caused. */
const SETTLE_MS = 15_000;
const { objects } = values;
const verdicts = new Verdicts();

interface Backend {
  readonly name: string;
  readonly api: KubeApi;
  readonly pid: number;
  readonly log: () => string;
  readonly timesMs: number[];
  /** Samples of the store's anonymous memory during the list requests, in bytes. */
  readonly memory: number[];
  /** The number of objects in each list. */
  readonly lengths: number[];
  cpuSeconds: number;
}

await verdicts.conclude(async () => {
  await using cleanup = new AsyncDisposableStack();
  const [tested, etcd] = [await prepare(binary, cleanup), await prepare(serverBinary("etcd-3.7"), cleanup)];
  await sleep(SETTLE_MS);
  for (let round = 0; round < values.rounds; round++)
    for (const backend of round % 2 === 0 ? [tested, etcd] : [etcd, tested]) await list(backend);
  for (const { name, timesMs, lengths, cpuSeconds, api, log } of [tested, etcd]) {
    verdicts.check(
      String([...new Set(lengths)]) === String(objects),
      `${name}: the lists had ${lengths.join(", ")} objects`,
    );
    verdicts.report(
      `${name}: ${timesMs.join(", ")} ms; the store's CPU ${(cpuSeconds / timesMs.length).toFixed(2)} s a list`,
    );
    await verifyStreaming(verdicts, api, log());
  }
  verdicts.checkFigure(
    medianMs(tested) <= medianMs(etcd),
    `a list takes ${String(medianMs(tested))} ms, over etcd ${String(medianMs(etcd))} ms`,
  );
  verdicts.checkFigure(
    memoryGrowthBytes(tested) <= memoryGrowthBytes(etcd),
    `memory grows by ${mebibytes(memoryGrowthBytes(tested))}, etcd's by ${mebibytes(memoryGrowthBytes(etcd))}`,
  );
});

async function prepare(server: ServerBinary, cleanup: AsyncDisposableStack): Promise<Backend> {
  console.log(`${server.name}: writing ${values.objects} objects`);
  const folder = mkdtempSync(join(tmpdir(), "kvorum-list-times-"));
  cleanup.defer(() => rmSync(folder, { recursive: true }));
  const storeTls = await makeStoreCertificate(folder);
  const cluster = await Cluster.create({ binary: server, size: 1, tls: storeTls });
  cleanup.defer(() => cluster.destroy());
  await cluster.start();
  const options = { folder, storeUrls: cluster.endpoints, storeTls, compactionMs: 0 };
  const { api, apiServer } = await startApiServer(options, ["--watch-cache-sizes=configmaps#0"]);
  cleanup.defer(() => apiServer.stop());
  cleanup.defer(() => api.close());
  await fill(api);
  return {
    name: server.name,
    api,
    pid: cluster.member(0).pid,
    log: () => apiServer.log,
    timesMs: [],
    memory: [],
    lengths: [],
    cpuSeconds: 0,
  };
}

async function fill(api: KubeApi): Promise<void> {
  let next = 0;
  const write = async (): Promise<void> => {
    while (next++ < objects) {
      // Random names are not in write order, and random values do not compress.
      const body = { metadata: { name: randomUUID() }, data: { text: randomBytes(768).toString("base64") } };
      await api.text("POST", PATH, { body });
    }
  };
  await Promise.all(Array.from({ length: WRITERS }, write));
}

async function list(backend: Backend): Promise<void> {
  const sample = (): void => void backend.memory.push(processMemory(backend.pid).anonymous);
  sample();
  const sampling = setInterval(sample, 20);
  const [startMs, cpuBefore] = [performance.now(), processCpuSeconds(backend.pid)];
  const text = await backend.api.text("GET", PATH, { timeoutMs: 60_000 }).finally(() => clearInterval(sampling));
  backend.timesMs.push(Math.round(performance.now() - startMs));
  backend.cpuSeconds += processCpuSeconds(backend.pid) - cpuBefore;
  backend.lengths.push((JSON.parse(text) as KubeList).items.length);
}

function medianMs({ timesMs }: Backend): number {
  return timesMs.toSorted((a, b) => a - b)[timesMs.length >> 1] ?? Number.NaN;
}

function memoryGrowthBytes({ memory }: Backend): number {
  return memory.reduce((a, b) => Math.max(a, b)) - (memory[0] ?? 0);
}
