import { setTimeout as sleep } from "node:timers/promises";
import { seededRandom, type Random } from "#/server/lib/base/prng.ts";
import { KV } from "#/server/lib/proto/gen/rpc_pb.js";
import { Cluster, type ClusterMember } from "#/test/support/members/cluster.ts";
import { HoldingProxy } from "#/test/support/network/holding-proxy.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import {
  keepOption,
  parseNumber,
  seedOption,
  serverOption,
  suiteCommand,
} from "#/test/support/harness/suite-command.ts";
import { Verdicts } from "#/test/support/harness/verdicts.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";
import { WriteLoad } from "#/test/support/clients/write-load.ts";
import { checkData } from "#/test/support/clients/check-data.ts";
import { nodeOptions } from "#/test/support/processes/node-options.ts";

const values = suiteCommand(
  "restart-loop",
  `Three members with TLS between them and a log so short that a restarted member needs a snapshot. One is killed with -9 and
restarted at once, over and over, under writes. Each peer port is behind a proxy like that of etcd's robustness suite, which
tolerates 16 connections to a member that is down. Each member must be ready again within 20 s, and no restart may see more.`,
)
  .option("--kills <n>", "total number of kills", parseNumber, 100)
  .option("--rate <n>", "writes per second", parseNumber, 300)
  .addOption(seedOption("selects which members are killed and when"))
  .addOption(serverOption())
  .addOption(keepOption())
  .parse()
  .opts();
const binary = serverBinary(values.server);

const MEMBERS = 3;
/** The pause between kill and restart that etcd's robustness suite uses. */
const DOWNTIME_MS = 20;
const READY_TIMEOUT_MS = 20_000;
/**
 * The number of failed connections that the robustness suite's proxy tolerates before it stops accepting connections.
 */
const MAX_FAILURES = 16;
const REPORT_WAIT_MS = 3000;
const FLAGS = [
  "--snapshot-count=100",
  "--snapshot-catchup-entries=100",
  "--heartbeat-interval=100",
  "--election-timeout=2000",
];

const verdicts = new Verdicts();
await verdicts.conclude(() => restartLoop(values.kills, values.rate, values.seed));

async function restartLoop(kills: number, perSecond: number, seed: number): Promise<void> {
  console.log(`${binary.name}: ${String(kills)} kills under ${String(perSecond)} writes/s, --seed ${String(seed)}`);
  const proxies: HoldingProxy[] = [];
  const cluster = await Cluster.create({
    binary,
    size: MEMBERS,
    flags: FLAGS,
    isTls: true,
    async advertisedPeerPort(_index, peerPort) {
      const proxy = await HoldingProxy.start(peerPort);
      proxies.push(proxy);
      return proxy.port;
    },
  });
  // SIGUSR2 makes a hung member write a diagnostic report.
  if (binary.isKvorum)
    Object.assign(process.env, nodeOptions(`--report-on-signal --report-directory=${cluster.folder}`));
  let hasPassed = false;
  try {
    await cluster.start();
    const load = new WriteLoad({
      endpoints: () => cluster.members.map((member) => member.client),
      perSecond,
      prefix: "restart",
      valueBytes: 256,
      keySpace: 2000,
    });
    load.start();
    await load.progress(READY_TIMEOUT_MS);
    hasPassed = await killAndRestart({ cluster, proxies, load, kills, random: seededRandom(seed) });
    await load.stop();
    hasPassed = (await checkData(verdicts, cluster, load)) && hasPassed;
  } finally {
    await cluster.destroy(values.keep || !hasPassed);
    for (const proxy of proxies) proxy.stop();
  }
}

interface Loop {
  readonly cluster: Cluster;
  /** One proxy per member, in the same order as the members. */
  readonly proxies: readonly HoldingProxy[];
  readonly load: WriteLoad;
  readonly kills: number;
  readonly random: Random;
}

async function killAndRestart({ cluster, proxies, load, kills, random }: Loop): Promise<boolean> {
  const readyMs: number[] = [];
  const failures: number[] = [];
  let leadersKilled = 0;
  for (let killed = 1; killed <= kills; killed++) {
    await sleep(200 + random.below(800));
    const leader = await cluster.leader();
    const index = random.below(2) === 0 ? cluster.members.indexOf(leader) : random.below(MEMBERS);
    const victim = cluster.member(index);
    if (victim === leader) leadersKilled++;
    for (const proxy of proxies) proxy.takeFailures();
    await victim.kill();
    await sleep(DOWNTIME_MS);
    const startMs = performance.now();
    victim.start();
    await waitUntilReady(victim);
    readyMs.push(performance.now() - startMs);
    failures.push(proxies[index]?.takeFailures() ?? 0);
    await load.progress(READY_TIMEOUT_MS);
    await compact(victim);
    if (killed % 20 === 0) console.log(`  ${String(killed)} kills, ${String(load.acknowledged)} writes acknowledged`);
  }
  console.log(
    `a leader was killed ${String(leadersKilled)} times; from restart to ready: ${formatSpread(readyMs)} ms; ` +
      `connections to a member that was down, per restart: ${formatSpread(failures)}`,
  );
  const maxFailures = Math.max(...failures);
  return verdicts.check(
    maxFailures <= MAX_FAILURES,
    `no restart caused more than ${String(MAX_FAILURES)} failed connections: ${String(maxFailures)}`,
  );
}

/**
 * Waits until the member serves. A hung member is signaled to write a diagnostic report, which is kept with the other
 * files.
 */
async function waitUntilReady(member: ClusterMember): Promise<void> {
  try {
    await member.ready(READY_TIMEOUT_MS);
  } catch (error) {
    if (binary.isKvorum && member.isRunning) {
      process.kill(member.pid, "SIGUSR2");
      await sleep(REPORT_WAIT_MS);
    }
    throw error;
  }
}

/** Compacts the history. Otherwise each restart would read a longer history than the previous one. */
async function compact({ name, client }: ClusterMember): Promise<void> {
  // The client fails calls at once until it has reconnected, which can be later than the member is ready.
  const { header } = await waitUntil(`${name} responds`, () => client.status(), {
    timeoutMs: READY_TIMEOUT_MS,
  });
  await client.call(KV.method.compact, { revision: header?.revision ?? 0n });
}

function formatSpread(figures: readonly number[]): string {
  const sorted = figures.toSorted((a, b) => a - b);
  return `median ${(sorted[sorted.length >> 1] ?? 0).toFixed(0)}, most ${(sorted.at(-1) ?? 0).toFixed(0)}`;
}
