import { readFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { must } from "#/server/lib/base/assert.ts";
import { seededRandom } from "#/server/lib/base/prng.ts";
import { KV, Maintenance } from "#/server/lib/proto/gen/rpc_pb.js";
import { median } from "#/test/bench/shared/summary.ts";
import type { EtcdClient } from "#/test/support/clients/etcd-client.ts";
import { FILLED_VALUE_BYTES, filledKey, fillKeys } from "#/test/support/clients/fill-keys.ts";
import { parseNumber, suiteCommand } from "#/test/support/harness/suite-command.ts";
import { Verdicts } from "#/test/support/harness/verdicts.ts";
import { Cluster, type ClusterMember } from "#/test/support/members/cluster.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";

const values = suiteCommand(
  "reopen-time",
  `Measures how long puts and gets wait while a member reopens a large store, with and without a running hash. The target is
250 ms more than at other times.`,
)
  .option("--keys <n>", "number of keys with values of 1 KiB", parseNumber, 3_000_000)
  .option("--reopenings <n>", "number of reopenings in each case", parseNumber, 7)
  .parse()
  .opts();

const MAX_EXTRA_WAIT_MS = 250;
/** A lower threshold than the default, so that the load causes a reopening every few seconds. */
const REOPEN_BYTES = 4096;
/** The window of a reopening begins this long before the member logs it, and ends this long after. */
const HALF_WINDOW_MS = 500;
/** The load that makes LevelDB write tables: 4 MB a second. */
const [KEYS_PER_TXN, TXN_PAUSE_MS] = [100, 25];
const PROBE_PAUSE_MS = 2;
const TIMEOUT_MS = 600_000;

interface Call {
  readonly startMs: number;
  readonly tookMs: number;
}

const verdicts = new Verdicts();
const random = seededRandom(1);
const randomKey = (): Uint8Array => filledKey(random.below(values.keys));
const value = new Uint8Array(FILLED_VALUE_BYTES);

await verdicts.conclude(async () => {
  const cluster = await Cluster.create({
    binary: serverBinary("kvorum"),
    size: 1,
    flags: ["--quota-backend-bytes=17179869184"],
    wrapper: () => ["env", `KVORUM_STORE_REOPEN_BYTES=${String(REOPEN_BYTES)}`],
  });
  try {
    await cluster.start();
    const member = cluster.member(0);
    await fillKeys(member.client, values.keys);
    reportPauses("while the keys were written", reopenings(member, 0));
    await measure(member, "without a hash", undefined);
    await measure(member, "during hashes", (client) => client.call(Maintenance.method.hashKV, {}, TIMEOUT_MS));
  } finally {
    await cluster.destroy();
  }
});

async function measure(member: ClusterMember, label: string, work?: (client: EtcdClient) => Promise<unknown>) {
  const { client } = member;
  const startMs = Date.now();
  let isDone = false;
  const repeat = async (pauseMs: number, call: () => Promise<unknown>): Promise<readonly Call[]> => {
    const calls: Call[] = [];
    for (;;) {
      const callStartMs = Date.now();
      await call();
      calls.push({ startMs: callStartMs, tookMs: Date.now() - callStartMs });
      if (isDone) return calls;
      await sleep(pauseMs);
    }
  };
  const [puts, gets] = await Promise.all([
    repeat(PROBE_PAUSE_MS, () => client.call(KV.method.put, { key: randomKey(), value }, TIMEOUT_MS)),
    repeat(PROBE_PAUSE_MS, async () => must((await client.range({ key: randomKey() }, TIMEOUT_MS)).kvs[0])),
    repeat(TXN_PAUSE_MS, () => {
      const first = random.below(values.keys - KEYS_PER_TXN);
      const success = Array.from({ length: KEYS_PER_TXN }, (_, n) => ({
        request: { case: "requestPut" as const, value: { key: filledKey(first + n), value } },
      }));
      return client.call(KV.method.txn, { success }, TIMEOUT_MS);
    }),
    work && repeat(0, () => work(client)),
    repeat(HALF_WINDOW_MS, async () => {
      const last = reopenings(member, startMs)[values.reopenings - 1];
      isDone = Date.now() > (last ? last.atMs + HALF_WINDOW_MS : startMs + TIMEOUT_MS);
    }),
  ]);
  const reopened = reopenings(member, startMs);
  verdicts.check(reopened.length >= values.reopenings, `${label}, the member reopened its store, and no call failed`);
  reportPauses(label, reopened);
  const times = reopened.map(({ atMs }) => atMs);
  compare(`${label}, the longest put`, puts, times);
  compare(`${label}, the longest get`, gets, times);
}

/** Compares the longest call in the window of each reopening with that in the other windows of the same length. */
function compare(label: string, calls: readonly Call[], reopenedMs: readonly number[]): void {
  const longestAround = (atMs: number): number =>
    calls
      .filter(({ startMs, tookMs }) => startMs < atMs + HALF_WINDOW_MS && startMs + tookMs > atMs - HALF_WINDOW_MS)
      .reduce((longest, { tookMs }) => Math.max(longest, tookMs), 0);
  const others: number[] = [];
  for (let atMs = must(calls[0]).startMs; atMs < must(calls.at(-1)).startMs; atMs += 2 * HALF_WINDOW_MS)
    if (reopenedMs.every((other) => Math.abs(other - atMs) > 2 * HALF_WINDOW_MS)) others.push(longestAround(atMs));
  const during = reopenedMs.map(longestAround);
  verdicts.checkFigure(
    Math.max(...during) - median(others) <= MAX_EXTRA_WAIT_MS,
    `${label} of a second: ${describe(during)} with a reopening, and ${describe(others)} without`,
  );
}

function reportPauses(label: string, reopened: readonly { readonly tookMs: number }[]): void {
  const pauses = describe(reopened.map(({ tookMs }) => tookMs));
  verdicts.report(`${label}, ${String(reopened.length)} reopenings closed the store for ${pauses}`);
}

function describe(samplesMs: readonly number[]): string {
  return `${median(samplesMs).toFixed(0)} ms (at most ${Math.max(...samplesMs).toFixed(0)})`;
}

function reopenings(member: ClusterMember, sinceMs: number) {
  return readFileSync(member.logPath, "utf8")
    .split("\n")
    .filter((line) => line.includes("reopened the store"))
    .map((line) => JSON.parse(line) as { ts: string; took: string })
    .map(({ ts, took }) => ({ atMs: Date.parse(ts), tookMs: Number.parseFloat(took) }))
    .filter(({ atMs }) => atMs >= sinceMs);
}
