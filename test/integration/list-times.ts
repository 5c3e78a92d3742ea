import { randomBytes, randomUUID } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Cluster } from "../support/cluster.ts";
import { harnessArguments } from "../support/harness-arguments.ts";
import { mebibytes, processCpuSeconds, processMemory } from "../support/process-stats.ts";
import { SERVER_HELP, serverBinary, type ServerBinary } from "../support/server-binary.ts";
import { Verdicts } from "../support/verdicts.ts";
import type { KubeApi, KubeList } from "./control-plane/kube-api.ts";
import { makeStoreCertificate, startApiServer } from "./control-plane/start-control-plane.ts";
import { judgeStreaming } from "./control-plane/judge-streaming.ts";

const HELP = `npm run suite -- list-times [options]

Two API servers, one over Kvorum and one over etcd 3.7, list their ConfigMaps from the store in turn, without a watch cache.
Kvorum may take no longer, and its memory may grow no more.

  --objects N     ConfigMaps of 1 KiB (default 50000)
  --rounds N      (default 9)
  --server NAME   ${SERVER_HELP}
`;
const { values, binary } = harnessArguments(HELP, {
  objects: { type: "string", default: "50000" },
  rounds: { type: "string", default: "9" },
});
const PATH = "/api/v1/namespaces/default/configmaps";
const WRITERS = 64;
/** For the stores to finish what the writes have left to do. */
const REST_MS = 15_000;
const objects = Number(values.objects);
const verdicts = new Verdicts();

interface Side {
  readonly name: string;
  readonly api: KubeApi;
  readonly pid: number;
  readonly log: () => string;
  readonly timesMs: number[];
  /** Anonymous memory of the store while it is listed, in bytes. */
  readonly memory: number[];
  cpuSeconds: number;
}

await verdicts.conclude(async () => {
  await using cleanup = new AsyncDisposableStack();
  const [ours, theirs] = [await prepare(binary, cleanup), await prepare(serverBinary("etcd-3.7"), cleanup)];
  await sleep(REST_MS);
  for (let round = 0; round < Number(values.rounds); round++)
    for (const side of round % 2 === 0 ? [ours, theirs] : [theirs, ours]) await list(side);
  for (const { name, timesMs, cpuSeconds, api, log } of [ours, theirs]) {
    console.log(
      `${name}: ${timesMs.join(", ")} ms; the store's CPU ${(cpuSeconds / timesMs.length).toFixed(2)} s a list`,
    );
    await judgeStreaming(verdicts, api, log());
  }
  verdicts.check(
    medianMs(ours) <= medianMs(theirs),
    `a list takes ${String(medianMs(ours))} ms, over etcd ${String(medianMs(theirs))} ms`,
  );
  verdicts.check(
    growth(ours) <= growth(theirs),
    `memory grows by ${mebibytes(growth(ours))}, etcd's by ${mebibytes(growth(theirs))}`,
  );
});

async function prepare(server: ServerBinary, cleanup: AsyncDisposableStack): Promise<Side> {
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
    cpuSeconds: 0,
  };
}

async function fill(api: KubeApi): Promise<void> {
  let next = 0;
  const write = async (): Promise<void> => {
    while (next++ < objects) {
      // Names are not in the order of the writes, and values do not compress.
      const body = { metadata: { name: randomUUID() }, data: { text: randomBytes(768).toString("base64") } };
      await api.text("POST", PATH, { body });
    }
  };
  await Promise.all(Array.from({ length: WRITERS }, write));
}

async function list(side: Side): Promise<void> {
  const sample = (): void => void side.memory.push(processMemory(side.pid).anonymous);
  sample();
  const sampling = setInterval(sample, 20);
  const [startMs, cpuBefore] = [performance.now(), processCpuSeconds(side.pid)];
  const text = await side.api.text("GET", PATH, { timeoutMs: 60_000 }).finally(() => clearInterval(sampling));
  side.timesMs.push(Math.round(performance.now() - startMs));
  side.cpuSeconds += processCpuSeconds(side.pid) - cpuBefore;
  const { length } = (JSON.parse(text) as KubeList).items;
  if (length !== objects) throw new Error(`${side.name} listed ${String(length)} objects`);
}

function medianMs({ timesMs }: Side): number {
  return timesMs.toSorted((a, b) => a - b)[timesMs.length >> 1] ?? Number.NaN;
}

function growth({ memory }: Side): number {
  return memory.reduce((a, b) => Math.max(a, b)) - (memory[0] ?? 0);
}
