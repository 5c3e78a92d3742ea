import { Cluster } from "#/test/support/members/cluster.ts";
import { mebibytes, processMemory } from "#/test/support/processes/process-stats.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import { serverOption, suiteCommand } from "#/test/support/harness/suite-command.ts";
import { Verdicts } from "#/test/support/harness/verdicts.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";
import { expensiveRequests, fill, KEYS, type ExpensiveRequest } from "./expensive-requests.ts";
import { floods } from "./floods.ts";
import { LatencyProbe } from "./latency-probe.ts";

const values = suiteCommand(
  "cost",
  `Sends valid but expensive requests: nested transactions of thousands of operations, ranges and deletions of all keys, compares of
every value, and small requests over many connections at once. A three-member cluster gets them one at a time, while
another client puts and gets its own key. The leader must not change, and that client's longest wait may exceed its wait on etcd in
the same run by at most 250 ms.`,
)
  .option("--only <text>", "requests whose name contains the text", "")
  .addOption(serverOption())
  .option("--no-etcd", "use a limit of 500 ms instead of comparing with etcd")
  .parse()
  .opts();

/**
 * How much longer the other client may wait than with etcd. Allows for a different garbage collector and a busy
 * machine.
 */
const MAX_EXTRA_WAIT_MS = 250;
const DEFAULT_BASELINE_MS = 250;
/** The maximum growth of the largest member's RSS that may remain a minute after the last request. */
const MAX_MEMORY_GROWTH_BYTES = 300 * 1024 * 1024;

interface Measurement {
  readonly waitMs: number;
  readonly tookMs: number;
  readonly response: string;
  readonly hasLeaderStayed: boolean;
}

const requests = [...floods(), ...expensiveRequests()].filter(({ name }) => name.includes(values.only));
const verdicts = new Verdicts();

await verdicts.conclude(async () => {
  const etcdResults = values.etcd ? await measureAll("etcd") : undefined;
  const serverResults = await measureAll(values.server);
  for (const [index, { name }] of requests.entries()) {
    const [result, etcdResult] = [serverResults[index], etcdResults?.[index]];
    if (!result) throw new Error(`"${name}" was not measured`);
    const limitMs = (etcdResult?.waitMs ?? DEFAULT_BASELINE_MS) + MAX_EXTRA_WAIT_MS;
    const comparison = etcdResult ? `, ${formatMeasurement(etcdResult)} with etcd` : "";
    verdicts.checkFigure(
      result.waitMs <= limitMs,
      `${name}: others wait for ${formatMeasurement(result)}${comparison}`,
    );
    verdicts.check(result.hasLeaderStayed, `${name}: the leader does not change`);
    if (etcdResult)
      verdicts.check(
        result.response === etcdResult.response,
        `${name}: the response matches etcd's (${result.response})`,
      );
  }
});

function formatMeasurement({ waitMs, tookMs }: Measurement): string {
  return `${waitMs.toFixed(0)} ms at most (it took ${tookMs.toFixed(0)} ms)`;
}

async function measureAll(server: string): Promise<readonly Measurement[]> {
  const binary = serverBinary(server);
  const cluster = await Cluster.create({
    binary,
    size: 3,
    flags: ["--log-level", "error", "--quota-backend-bytes", "8589934592"],
  });
  try {
    for (const member of cluster.members) member.start();
    await waitUntil("a key is written", () =>
      cluster
        .member(0)
        .client.put("ready", "1")
        .catch(() => undefined),
    );
    await fill(cluster);
    console.log(`${binary.name}: ${String(KEYS)} keys are written`);
    const rssBefore = largestRss(cluster);
    const measurements: Measurement[] = [];
    for (const request of requests) measurements.push(await measure(cluster, request));
    if (binary.isKvorum) await checkMemory(cluster, rssBefore);
    return measurements;
  } finally {
    await cluster.destroy();
  }
}

async function measure(cluster: Cluster, request: ExpensiveRequest): Promise<Measurement> {
  const leader = await cluster.leader();
  const { raftTerm } = (await leader.client.status()).header ?? {};
  const otherClient = new LatencyProbe(cluster.members.map(({ clientUrl }) => clientUrl));
  const startMs = performance.now();
  const response = await request.send(leader.client, leader.clientUrl);
  const tookMs = performance.now() - startMs;
  const waitMs = await otherClient.stop();
  const statusAfter = await (await cluster.leader()).client.status();
  const hasLeaderStayed = statusAfter.header?.raftTerm === raftTerm;
  console.log(
    `  ${request.name}: ${response} after ${tookMs.toFixed(0)} ms, others waited for ${waitMs.toFixed(0)} ms at most`,
  );
  return { waitMs, tookMs, response, hasLeaderStayed };
}

function largestRss(cluster: Cluster): number {
  return Math.max(...cluster.members.map(({ pid }) => processMemory(pid).rss));
}

async function checkMemory(cluster: Cluster, rssBefore: number): Promise<void> {
  let rssAfter = Infinity;
  await waitUntil(
    "memory is released",
    () => {
      rssAfter = largestRss(cluster);
      return rssAfter - rssBefore <= MAX_MEMORY_GROWTH_BYTES ? true : undefined;
    },
    { timeoutMs: 60_000, everyMs: 1000 },
  ).catch(() => undefined);
  const [beforeText, afterText] = [mebibytes(rssBefore), mebibytes(rssAfter)];
  verdicts.check(
    rssAfter - rssBefore <= MAX_MEMORY_GROWTH_BYTES,
    `the largest member's memory is released (${beforeText}, ${afterText})`,
  );
}
