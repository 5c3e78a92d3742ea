import { setTimeout as sleep } from "node:timers/promises";
import { fillKeys } from "#/test/support/clients/fill-keys.ts";
import { hashAgreement, hashText } from "#/test/support/clients/hash-agreement.ts";
import { WriteLoad } from "#/test/support/clients/write-load.ts";
import { keepOption, parseNumber, serverOption, suiteCommand } from "#/test/support/harness/suite-command.ts";
import { Verdicts } from "#/test/support/harness/verdicts.ts";
import { Cluster, type ClusterMember } from "#/test/support/members/cluster.ts";
import { metricSum, waitUntilLevel } from "#/test/support/members/follower-progress.ts";
import { agreedLeader, transferLeadership } from "#/test/support/members/leadership.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import { mebibytes } from "#/test/support/processes/process-stats.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";

const values = suiteCommand(
  "absence",
  `A follower is away while clients write values of 10 KiB. Before it returns, the other follower restarts and becomes the
leader. The suite compares the bytes that the follower then receives with those that it has missed.`,
)
  .option("--keys <n>", "keys of 1 KiB that the store has at first", parseNumber, 500_000)
  .option("--writes <n>", "writes that the follower misses; 9,000 take 45 s", parseNumber, 9000)
  .option("--rate <n>", "writes per second", parseNumber, 200)
  .addOption(serverOption())
  .addOption(keepOption())
  .parse()
  .opts();

const VALUE_BYTES = 10 * 1024;
const MAX_RECEIVED_RATIO = 1.2;
const TIMEOUT_MS = 600_000;

const binary = serverBinary(values.server);
const verdicts = new Verdicts();
await verdicts.conclude(async () => {
  const cluster = await Cluster.create({ binary, size: 3, flags: ["--quota-backend-bytes=17179869184"] });
  try {
    await cluster.start();
    await checkAbsence(cluster);
  } finally {
    await cluster.destroy(values.keep);
  }
});

async function checkAbsence(cluster: Cluster): Promise<void> {
  await fillKeys((await cluster.leader()).client, values.keys);
  const leader = await agreedLeader(cluster.members);
  const [absent, successor] = cluster.members.filter((member) => member !== leader) as [ClusterMember, ClusterMember];
  const endpoints = () => [leader.client];
  const load = new WriteLoad({
    endpoints,
    perSecond: values.rate,
    prefix: "load",
    valueBytes: VALUE_BYTES,
    attemptTimeoutMs: 30_000,
  });
  await waitUntilLevel(absent, leader);
  // The members report their positions to each other every few seconds, and the fill is much faster than the load.
  await sleep(5000);
  await absent.stop();
  load.start();
  await waitUntil("the follower has missed the writes", () => load.acknowledged >= values.writes || undefined, {
    timeoutMs: TIMEOUT_MS,
  });
  await successor.stop();
  successor.start();
  await successor.ready();
  const current = await agreedLeader([leader, successor]);
  if (current !== successor) await transferLeadership(current, successor);
  await load.progress(TIMEOUT_MS);
  load.takeLongestGapMs();
  const [startMs, failedBefore] = [performance.now(), load.failedAttempts];
  absent.start();
  await waitUntilLevel(absent, successor);
  const seconds = (performance.now() - startMs) / 1000;
  const gapMs = load.takeLongestGapMs();
  await load.stop();

  const [received, missed] = [
    await metricSum(absent, "etcd_network_peer_received_bytes_total"),
    load.acknowledged * VALUE_BYTES,
  ];
  const text = `the follower received ${mebibytes(received)}, which is ${(received / missed).toFixed(2)} times the ${mebibytes(missed)} that it missed`;
  verdicts.report(
    `it caught up ${seconds.toFixed(1)} s after its start; the longest gap between writes was ${gapMs.toFixed(0)} ms`,
  );
  if (!binary.isKvorum) return verdicts.report(text);
  verdicts.check(received > missed && received <= MAX_RECEIVED_RATIO * missed, text);
  verdicts.check(load.failedAttempts === failedBefore, "no write failed while the follower caught up");
  const { lost, wrong } = await load.verify(absent.client);
  verdicts.check(lost.length + wrong.length === 0, "the follower has every acknowledged write");
  const agreement = await hashAgreement(cluster.members);
  verdicts.check(agreement.isEqual, `HashKV is equal everywhere ${hashText(agreement)}`);
  for (const member of [leader, successor]) {
    const isReleased = async () => (await metricSum(member, "kvorum_retained_wal_bytes")) === 0 || undefined;
    verdicts.check(
      await waitUntil("the segments are deleted", isReleased),
      `${member.name} has deleted the retained segments`,
    );
  }
}
