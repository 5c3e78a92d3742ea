import { setTimeout as sleep } from "node:timers/promises";
import { seededRandom, type Random } from "#/server/lib/base/prng.ts";
import { Client } from "#/server/client/client.ts";
import { watchChanges } from "#/server/client/watch-changes.ts";
import { Cluster } from "#/test/support/members/cluster.ts";
import { bytes } from "#/test/support/clients/etcd-client.ts";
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
import { LeaseOwner } from "./lease-owner.ts";
import { LockRecord, contendForLock } from "./lock-contender.ts";

const values = suiteCommand(
  "standstills",
  `Pauses members of a three-member cluster for 0.5 to 10 s at random (SIGSTOP), like a paused machine or a long garbage collection, while
writes, leases, locks and watches continue. No acknowledged write may be lost, no renewed lease expire, no lock be held twice, and
every watch must deliver every write.`,
)
  .option("--seconds <n>", "duration of the run", parseNumber, 300)
  .addOption(seedOption("selects which members are paused and when"))
  .addOption(serverOption())
  .addOption(keepOption())
  .parse()
  .opts();
const binary = serverBinary(values.server);

const MIN_PAUSE_MS = 500;
const MAX_PAUSE_MS = 10_000;
const RECOVERY_TIMEOUT_MS = 60_000;
const LEASE_TTLS_MS = [4000, 5000, 8000, 15_000];
const PREFIX = "standstill";
const verdicts = new Verdicts();
await verdicts.conclude(() => testProcessPauses(values.seconds, values.seed));

async function testProcessPauses(seconds: number, seed: number): Promise<void> {
  console.log(`${binary.name}: ${String(seconds)} s of process pauses, --seed ${String(seed)}`);
  const cluster = await Cluster.create({ binary, size: 3 });
  try {
    await cluster.start();
    const state = { isOver: false };
    const isOver = (): boolean => state.isOver;
    const load = new WriteLoad({
      endpoints: () => cluster.members.map(({ client }) => client),
      perSecond: 100,
      prefix: PREFIX,
      valueBytes: 100,
    });
    const watches = cluster.endpoints.map((endpoint) => watchAll(endpoint));
    const owners = LEASE_TTLS_MS.map((ttlMs) => new LeaseOwner(cluster.endpoints, ttlMs, isOver));
    const record = new LockRecord();
    const contenders = ["a", "b", "c"].map((name) => contendForLock(name, cluster.endpoints, record, isOver));
    const clients = Promise.all([...owners.map((owner) => owner.run()), ...contenders]);
    load.start();
    await pauseRandomMembers(cluster, 1000 * seconds, seededRandom(seed));
    await load.progress(RECOVERY_TIMEOUT_MS);
    state.isOver = true;
    await clients;
    await load.stop();
    await checkResults(cluster, load, owners, record);
    await checkWatches(cluster, watches);
  } finally {
    await cluster.destroy(values.keep || verdicts.hasFailed);
  }
}

/**
 * Pauses one member at a time, the leader more often than the others. Occasionally a second member is paused too, which
 * breaks the quorum.
 */
async function pauseRandomMembers(cluster: Cluster, durationMs: number, random: Random): Promise<void> {
  const endMs = performance.now() + durationMs;
  let count = 0;
  const pause = async (index: number): Promise<void> => {
    const member = cluster.member(index);
    member.signal("SIGSTOP");
    await sleep(Math.max(MIN_PAUSE_MS, Math.min(random.below(MAX_PAUSE_MS), endMs - performance.now())));
    member.signal("SIGCONT");
    count++;
  };
  while (performance.now() < endMs) {
    await sleep(random.below(2000));
    const leader = await cluster.leader(RECOVERY_TIMEOUT_MS);
    const first = random.below(2) === 0 ? cluster.members.indexOf(leader) : random.below(3);
    const pauses = [pause(first)];
    if (random.below(6) === 0) pauses.push(pause((first + 1) % 3));
    await Promise.all(pauses);
  }
  console.log(`${String(count)} pauses`);
}

async function checkResults(
  cluster: Cluster,
  load: WriteLoad,
  owners: readonly LeaseOwner[],
  record: LockRecord,
): Promise<void> {
  const { acknowledged, lost, wrong } = await load.verify((await cluster.leader(RECOVERY_TIMEOUT_MS)).client);
  const bad = [...lost, ...wrong];
  verdicts.check(
    acknowledged > 0 && bad.length === 0,
    `${String(acknowledged)} acknowledged writes are stored ${bad.join("; ")}`,
  );
  const expired = owners.flatMap((owner) => owner.lost);
  const renewals = owners.reduce((sum, owner) => sum + owner.renewals, 0);
  verdicts.check(
    renewals > 0 && expired.length === 0,
    `no renewed lease expired, with leases renewed ${String(renewals)} times ${expired.join("; ")}`,
  );
  const overlaps = record.overlaps.join("; ");
  verdicts.check(
    record.acquisitions > 0 && overlaps === "",
    `the lock was held by one client at a time, ${String(record.acquisitions)} times ${overlaps}`,
  );
  const agreement = await hashAgreement(cluster.members);
  verdicts.check(agreement.isEqual, `HashKV is equal everywhere ${hashText(agreement)}`);
}

interface Watch {
  readonly received: string[];
  readonly end: () => Promise<void>;
}

/** Watches all writes of the load through one member. */
function watchAll(endpoint: string): Watch {
  const client = new Client({ endpoints: [endpoint] });
  const abort = new AbortController();
  const received: string[] = [];
  const range = { key: bytes(`${PREFIX}/`), rangeEnd: bytes(`${PREFIX}0`), startRevision: 1 };
  const watching = (async () => {
    for await (const { events } of watchChanges(client, { ...range, signal: abort.signal })) {
      for (const { kv } of events) received.push(`${String(kv?.modRevision)} ${Buffer.from(kv?.key ?? []).toString()}`);
    }
  })();
  const end = async (): Promise<void> => {
    abort.abort();
    await watching;
    client.close();
  };
  return { received, end };
}

/**
 * Checks that each watch received the same events as a new watch, which starts after the pauses and so cannot have
 * missed any.
 */
async function checkWatches(cluster: Cluster, watches: readonly Watch[]): Promise<void> {
  const reference = watchAll((await cluster.leader(RECOVERY_TIMEOUT_MS)).clientUrl);
  const { kvs } = await cluster
    .member(0)
    .client.range({ key: bytes(`${PREFIX}/`), rangeEnd: bytes(`${PREFIX}0`) }, 60_000);
  // A retried write produces two events for one key, so wait for the newest revision instead of counting keys.
  const lastRevision = kvs.reduce((newest, { modRevision }) => (modRevision > newest ? modRevision : newest), 0n);
  const deadlineMs = performance.now() + RECOVERY_TIMEOUT_MS;
  const all = [reference, ...watches];
  const hasLastRevision = ({ received }: Watch): boolean =>
    received.at(-1)?.startsWith(`${String(lastRevision)} `) ?? false;
  while (!all.every(hasLastRevision) && performance.now() < deadlineMs) await sleep(100);
  await Promise.all(all.map(({ end }) => end()));
  const expected = reference.received.join("\n");
  const isComplete = watches.every(({ received }) => received.join("\n") === expected);
  verdicts.check(
    isComplete && hasLastRevision(reference) && reference.received.length >= kvs.length,
    `every watch delivered all ${String(reference.received.length)} writes, in order`,
  );
}
