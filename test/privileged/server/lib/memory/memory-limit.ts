import { hash } from "node:crypto";
import { readFileSync } from "node:fs";
import { status, type ServiceError } from "@grpc/grpc-js";
import { seriesValue } from "#/operator/types/metrics-text.ts";
import { AlarmRequest_AlarmAction as AlarmAction, KV, Lease, Maintenance } from "#/server/lib/proto/gen/rpc_pb.js";
import { Cluster, type ClusterMember } from "#/test/support/members/cluster.ts";
import { bytes } from "#/test/support/clients/etcd-client.ts";
import { MemoryCgroup } from "#/test/support/processes/memory-cgroup.ts";
import { formatOf } from "#/test/support/members/large-entry.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import { parseNumber, suiteCommand } from "#/test/support/harness/suite-command.ts";
import { Verdicts } from "#/test/support/harness/verdicts.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";

const values = suiteCommand(
  "memory-limit",
  `Fills a member under a real memory limit until it raises NOSPACE. It then restarts the member, takes a snapshot, lists, compacts
and defragments. It deletes all keys in one request, with a crash in between, compacts, and writes again. Last, it restarts a
member that random keys have nearly filled, which must stay writable. The kernel must never kill a member. Needs root and cgroup v1.`,
)
  .option("--mib <n>", "the memory limit", parseNumber, 256)
  .option("--key-bytes <n>", "the length of a key", parseNumber, 45)
  .option("--leases", "attach each 100 keys to a lease", false)
  .parse()
  .opts();

const SMALLEST_MIB = 128;
const KEYS_PER_TXN = 100;
const WRITERS = 4;
const TIMEOUT_MS = 120_000;
const VALUE = new Uint8Array(64);
const ALL_KEYS = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) };
const verdicts = new Verdicts();

await verdicts.conclude(async () => {
  await withMember(values.mib, recoverFromNoSpace);
  await withMember(values.mib, restartNearTheLimit);
});

async function recoverFromNoSpace(member: ClusterMember): Promise<void> {
  await restart(member);
  const keys = await fill(member);
  await waitUntil(
    "the memory alarm metric is set",
    async () => (await indexMemoryMetric(member, "alarm")) === 1 || undefined,
  );
  await member.logged("the key index has reached its memory limit");
  await checkStillRunning(member, `the log and the metric name memory as the cause of NOSPACE after ${keys} keys`);

  await member.stop();
  if (values.mib >= 2 * SMALLEST_MIB) await checkStartWithTooLittleMemory(member.dataDir);
  await restart(member);
  verdicts.check(
    (await indexMemoryMetric(member, "alarm")) === 1,
    "the memory alarm metric is still set after a restart",
  );

  await runMaintenance(member);

  const deletion = member.client.call(KV.method.deleteRange, { ...ALL_KEYS, key: numberedKey(1) }, TIMEOUT_MS);
  deletion.catch(() => undefined);
  await waitUntil("the deletion has begun", () => formatOf(member).includes("unfinished") || undefined);
  await restart(member);
  const { count } = await member.client.range({ ...ALL_KEYS, countOnly: true }, TIMEOUT_MS);
  verdicts.check(count === 1n, `after a crash, the member finishes the deletion of all keys but ${count}`);
  await checkStillRunning(member, "the member has survived that deletion");
  await restart(member);
  await checkStillRunning(member, "the member starts with every key deleted and nothing compacted");

  await compactAndDisarm(member);
  verdicts.check((await indexMemoryMetric(member, "alarm")) === 0, "the metric is 0 after the alarm is disarmed");
  await checkStillRunning(member, "the member compacts");
  const refilledKeys = await fill(member);
  verdicts.check(refilledKeys > keys * 0.9, `the member accepts ${refilledKeys} keys again`);
}

async function restartNearTheLimit(member: ClusterMember): Promise<void> {
  await restart(member);
  const limit = await indexMemoryMetric(member, "limit_bytes");
  let keys = 0;
  const putRandom = async (txns: number): Promise<void> => {
    for (let n = 0; n < txns; n++) await putKeys(member, () => bytes(`/jobs/${hash("sha256", String(keys++))}`));
  };
  while ((await indexMemoryMetric(member, "bytes")) < 0.96 * limit)
    await Promise.all(Array.from({ length: WRITERS }, () => putRandom(5)));
  const before = await indexMemoryMetric(member, "bytes");
  await checkStillRunning(member, `${keys} random keys fill ${Math.round((100 * before) / limit)}% of the limit`);
  await member.stop();
  await restart(member);
  verdicts.check((await indexMemoryMetric(member, "bytes")) <= before, "the index is no larger after a restart");
  await putRandom(Math.floor(keys / 50 / KEYS_PER_TXN));
  await checkStillRunning(member, "the member accepts 2% more keys");
  await runMaintenance(member);
}

/** Runs the operations that need the most memory in addition to the index. */
async function runMaintenance(member: ClusterMember): Promise<void> {
  const { client } = member;
  for await (const _ of client.stream(Maintenance.method.snapshot, {}));
  await checkStillRunning(member, "the member sends a snapshot");
  let limit = Number((await client.range({ ...ALL_KEYS, countOnly: true }, TIMEOUT_MS)).count);
  while (!(await canList(member, limit))) limit = Math.floor(limit * 0.8);
  await checkStillRunning(member, `the member serves a list of ${limit} keys, and refuses larger ones`);
  const { header } = await client.status();
  await client.call(KV.method.compact, { revision: header?.revision ?? 0n, physical: true }, TIMEOUT_MS);
  await checkStillRunning(member, "the member compacts");
  await client.call(Maintenance.method.defragment, {}, TIMEOUT_MS);
  await checkStillRunning(member, "the member defragments");
}

async function canList({ client }: ClusterMember, limit: number): Promise<boolean> {
  try {
    await client.range({ ...ALL_KEYS, limit: BigInt(limit) }, TIMEOUT_MS);
    return true;
  } catch (error) {
    if ((error as ServiceError).code !== status.RESOURCE_EXHAUSTED) throw error;
    return false;
  }
}

async function withMember(mib: number, run: (member: ClusterMember) => Promise<void>): Promise<void> {
  using cgroup = new MemoryCgroup(mib);
  const flags = ["--quota-backend-bytes=-1", "--compaction-sleep-interval=1ms"];
  const cluster = await Cluster.create({
    binary: serverBinary("kvorum"),
    size: 1,
    flags,
    wrapper: () => cgroup.wrapper,
  });
  try {
    await run(cluster.member(0));
  } catch (error) {
    throw new Error(`the member's log ends with:\n${cluster.member(0).lastLog(5)}`, { cause: error });
  } finally {
    await cluster.destroy();
  }
}

async function restart(member: ClusterMember): Promise<void> {
  await member.kill();
  member.start();
  await member.ready();
  await waitUntil("the member serves", () => member.client.status(1000));
}

function checkStartWithTooLittleMemory(dataDir: string): Promise<void> {
  return withMember(SMALLEST_MIB, async (member) => {
    member.start("--data-dir", dataDir);
    await member.logged("raise its memory limit");
    await member.ended();
    verdicts.check(member.exit === 1, `with ${SMALLEST_MIB} MiB, the member exits and names the remedy`);
  });
}

/** Returns a key that sorts by its number. The rest of the key shares nothing with its neighbors. */
function numberedKey(n: number): Uint8Array {
  return bytes(
    String(n)
      .padStart(9, "0")
      .padEnd(values.keyBytes, hash("md5", String(n))),
  );
}

/** Writes keys until the member refuses, and returns how many were sent. */
async function fill(member: ClusterMember): Promise<number> {
  const { client } = member;
  let keys = 0;
  const write = async (): Promise<void> => {
    try {
      for (;;) {
        const lease = values.leases ? (await client.call(Lease.method.leaseGrant, { TTL: 3600n }, TIMEOUT_MS)).ID : 0n;
        await putKeys(member, () => numberedKey(keys++), lease);
      }
    } catch (error) {
      if (!String(error).includes("database space exceeded")) throw error;
    }
  };
  await Promise.all(Array.from({ length: WRITERS }, write));
  return keys;
}

async function putKeys({ client }: ClusterMember, nextKey: () => Uint8Array, lease = 0n): Promise<void> {
  const success = Array.from({ length: KEYS_PER_TXN }, () => ({
    request: { case: "requestPut" as const, value: { key: nextKey(), value: VALUE, lease } },
  }));
  await client.call(KV.method.txn, { success }, TIMEOUT_MS);
}

async function compactAndDisarm({ client }: ClusterMember): Promise<void> {
  // A compaction keeps the tombstones of exactly its own revision, so make the last deletion a small one.
  const { header } = await client.call(KV.method.deleteRange, { key: numberedKey(0) }, TIMEOUT_MS);
  await client.call(KV.method.compact, { revision: header?.revision ?? 0n, physical: true }, TIMEOUT_MS);
  const { alarms } = await client.call(Maintenance.method.alarm, { action: AlarmAction.GET }, TIMEOUT_MS);
  for (const { memberID, alarm } of alarms)
    await client.call(Maintenance.method.alarm, { action: AlarmAction.DEACTIVATE, memberID, alarm }, TIMEOUT_MS);
}

async function indexMemoryMetric(
  { clientUrl }: ClusterMember,
  name: "alarm" | "bytes" | "limit_bytes",
): Promise<number> {
  const text = await (await fetch(`${clientUrl}/metrics`)).text();
  return seriesValue(text, `kvorum_index_memory_${name}`) ?? Number.NaN;
}

async function checkStillRunning(member: ClusterMember, description: string): Promise<void> {
  const indexMib = Math.round((await indexMemoryMetric(member, "bytes")) / 2 ** 20);
  const kib = Number(/RssAnon:\s*(\d+)/.exec(readFileSync(`/proc/${member.pid}/status`, "utf8"))?.[1]);
  verdicts.check(member.isRunning, `${description} (index ${indexMib} MiB, process ${Math.round(kib / 1024)} MiB)`);
}
