import { setTimeout as sleep } from "node:timers/promises";
import { seededRandom, type Random } from "#/server/lib/base/prng.ts";
import { Cluster, type ClusterMember } from "#/test/support/members/cluster.ts";
import { hashAgreement, hashText } from "#/test/support/clients/hash-agreement.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import {
  keepOption,
  parseNumber,
  seedOption,
  serverOption,
  suiteCommand,
} from "#/test/support/harness/suite-command.ts";
import { Verdicts } from "#/test/support/harness/verdicts.ts";
import { WriteLoad } from "#/test/support/clients/write-load.ts";
import { checkLonePut } from "./lone-put.ts";
import { ValueChurn } from "./value-churn.ts";

const values = suiteCommand(
  "crash",
  `Three members under steady writes are killed with -9 and restarted: mostly one, sometimes two, sometimes all three at
once. At the end no acknowledged write may be lost and HashKV must be equal everywhere. Then strace shows that the log is
synced between a lone put and its reply (needs strace).`,
)
  .option("--kills <n>", "total number of kills", parseNumber, 200)
  .option("--rate <n>", "writes per second", parseNumber, 500)
  .addOption(seedOption("selects which members are killed and when"))
  .addOption(serverOption())
  .option(
    "--large-values",
    "write values that go to value files, and keep their garbage collection busy. Needs about 30 kills",
    false,
  )
  .option("--tls", "members generate certificates for clients and peers", false)
  .addOption(keepOption())
  .parse()
  .opts();
const binary = serverBinary(values.server);

const MEMBERS = 3;
/** Once all members are running, the cluster must acknowledge a write within this time. */
const RECOVERY_TIMEOUT_MS = 30_000;
const verdicts = new Verdicts();
await verdicts.conclude(async () => {
  await crash(values.kills, values.rate, values.seed);
  await checkLonePut(binary, verdicts);
});

async function crash(kills: number, perSecond: number, seed: number): Promise<void> {
  console.log(`${binary.name}: ${String(kills)} kills under ${String(perSecond)} writes/s, --seed ${String(seed)}`);
  const random = seededRandom(seed);
  const cluster = await Cluster.create({ binary, size: MEMBERS, isTls: values.tls });
  let hasPassed = false;
  try {
    await cluster.start();
    const load = new WriteLoad({
      endpoints: () => cluster.members.map((member) => member.client),
      perSecond,
      prefix: "crash",
      valueBytes: values.largeValues ? 2500 : 256,
    });
    const churn = values.largeValues ? new ValueChurn(cluster) : undefined;
    churn?.load.start();
    load.start();
    await load.progress(RECOVERY_TIMEOUT_MS);
    await killAndRestart(cluster, load, kills, random, churn);
    await Promise.all([load.stop(), churn?.load.stop()]);
    hasPassed = await checkData(cluster, load, perSecond);
    if (churn && !(await churn.check(verdicts))) hasPassed = false;
  } finally {
    await cluster.destroy(values.keep || !hasPassed);
  }
}

async function killAndRestart(
  cluster: Cluster,
  load: WriteLoad,
  kills: number,
  random: Random,
  churn: ValueChurn | undefined,
): Promise<void> {
  const rounds = { one: 0, two: 0, all: 0 };
  const recoveriesMs: number[] = [];
  let leadersKilled = 0;
  let round = 0;
  for (let killed = 0; killed < kills;) {
    await churn?.beginRound(round);
    await sleep(100 + random.below(700));
    const victims = await chooseVictims(cluster, random, Math.min(victimCount(round++), kills - killed));
    if (victims.leader) leadersKilled++;
    await Promise.all(victims.members.map((member) => member.kill()));
    const count = victims.members.length;
    killed += count;
    rounds[count === 1 ? "one" : count === 2 ? "two" : "all"]++;
    await sleep(random.below(400));
    const startMs = performance.now();
    for (const member of victims.members) {
      member.start();
      // Sometimes start one member well before the next.
      if (count > 1 && random.below(2) === 0) await sleep(random.below(300));
    }
    // Every restarted member must become ready before the next round.
    await Promise.all(victims.members.map((member) => member.ready(RECOVERY_TIMEOUT_MS)));
    await load.progress(RECOVERY_TIMEOUT_MS);
    recoveriesMs.push(performance.now() - startMs);
    if (recoveriesMs.length % 20 === 0) {
      console.log(`  ${String(killed)} kills, ${String(load.acknowledged)} writes acknowledged`);
    }
  }
  recoveriesMs.sort((a, b) => a - b);
  console.log(
    `killed one ${String(rounds.one)} times, two ${String(rounds.two)} times, all three ${String(rounds.all)} times; ` +
      `a leader ${String(leadersKilled)} times; from restart to ready and writing: ` +
      `median ${(recoveriesMs[recoveriesMs.length >> 1] ?? 0).toFixed(0)} ms, longest ${(recoveriesMs.at(-1) ?? 0).toFixed(0)} ms`,
  );
}

/**
 * Returns how many members a round kills. Of every eight rounds, one kills two and one kills all three. Both come early
 * enough for short runs.
 */
function victimCount(round: number): number {
  return round % 8 === 3 ? 2 : round % 8 === 6 ? 3 : 1;
}

async function chooseVictims(cluster: Cluster, random: Random, count: number) {
  const leader = await cluster.leader(RECOVERY_TIMEOUT_MS);
  const members: ClusterMember[] = [];
  // Pick the leader first in half of the rounds, so that it is killed more often than the followers.
  if (random.below(2) === 0) members.push(leader);
  while (members.length < count) {
    const member = cluster.member(random.below(MEMBERS));
    if (!members.includes(member)) members.push(member);
  }
  return { members: members.slice(0, count), leader: members.includes(leader) };
}

async function checkData(cluster: Cluster, load: WriteLoad, perSecond: number): Promise<boolean> {
  const leader = await cluster.leader(RECOVERY_TIMEOUT_MS);
  const { acknowledged, lost, wrong } = await load.verify(leader.client);
  const agreement = await hashAgreement(cluster.members);
  console.log(
    `${String(acknowledged)} writes acknowledged, ${load.rate.toFixed(0)}/s of ${String(perSecond)}/s over all, outages included; ` +
      `${String(load.failedAttempts)} failed attempts`,
  );
  const results = [
    verdicts.check(
      acknowledged > 0 && lost.length === 0,
      `no acknowledged write was lost: ${String(lost.length)} of ${String(acknowledged)} ${sample(lost)}`,
    ),
    verdicts.check(
      wrong.length === 0,
      `each write is stored as acknowledged: ${String(wrong.length)} differ ${sample(wrong)}`,
    ),
    verdicts.check(agreement.isEqual, `HashKV is equal everywhere ${hashText(agreement)}`),
  ];
  return results.every(Boolean);
}

function sample(items: readonly string[]): string {
  return items.length === 0 ? "" : `(${items.slice(0, 5).join("; ")}${items.length > 5 ? " …" : ""})`;
}
