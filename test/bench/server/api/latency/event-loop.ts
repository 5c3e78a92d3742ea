import { setTimeout as sleep } from "node:timers/promises";
import { Client } from "#/server/client/client.ts";
import { KV } from "#/server/lib/proto/gen/rpc_pb.js";
import { Cluster, type ClusterMember } from "#/test/support/members/cluster.ts";
import { bytes } from "#/test/support/clients/etcd-client.ts";
import { filledKey, fillKeys } from "#/test/support/clients/fill-keys.ts";
import { EventLoopMonitor } from "#/test/support/metrics/event-loop-monitor.ts";
import { mebibytes, processMemory } from "#/test/support/processes/process-stats.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import { keepOption, parseNumber, suiteCommand } from "#/test/support/harness/suite-command.ts";
import { Verdicts } from "#/test/support/harness/verdicts.ts";
import { WriteLoad } from "#/test/support/clients/write-load.ts";
import { checkNoWriteLost } from "#/test/support/clients/check-data.ts";

const values = suiteCommand(
  "event-loop",
  `Measures a member's event-loop delay (p99.9 at most 10 ms, longest at most 50 ms) under one workload at a time: its whole database
is sent as a snapshot and as a stream of keys, its history is compacted, its hash is computed, it is defragmented, and ten clients read ranges of 5 MB.
500 writes per second continue throughout. The limits are raised by the delay that an idle process has during the same time.`,
)
  .option("--keys <n>", "keys of 1 KiB (about 1 GiB)", parseNumber, 1_000_000)
  .option("--rate <n>", "background writes per second", parseNumber, 500)
  .option("--no-priority", "do not raise the server's priority (nice, needs root) to imitate a dedicated machine")
  .addOption(keepOption())
  .parse()
  .opts();

const READERS = 10;
/** 5 MB of keys and values. */
const KEYS_PER_RANGE = 5000;
const READING_MS = 20_000;
const MAX_STREAM_HEAP_GROWTH_BYTES = 16 * 1024 * 1024;
const IDLE_MS = 5000;
const LONG_CALL_TIMEOUT_MS = 600_000;
/** A quota that is large enough to hold all keys twice. */
const FLAGS = ["--quota-backend-bytes=8589934592"];

const { keys } = values;
const verdicts = new Verdicts();

async function main(): Promise<void> {
  const cluster = await Cluster.create({
    binary: serverBinary("kvorum"),
    size: 1,
    flags: FLAGS,
  });
  let hasPassed = false;
  try {
    await cluster.start();
    const [member] = cluster.members;
    if (!member) throw new Error("the cluster has no member");
    const monitor = await EventLoopMonitor.start(member, { hasHighPriority: values.priority });
    hasPassed = await measure(member, monitor).finally(() => {
      monitor.stop();
    });
  } finally {
    await cluster.destroy(values.keep || !hasPassed);
  }
}

async function measure(member: ClusterMember, monitor: EventLoopMonitor): Promise<boolean> {
  const measureDuring = (name: string, work: () => Promise<unknown>): Promise<void> =>
    measureWorkload({ member, monitor, name, work });
  await fillKeys(member.client, keys);
  // Write half of the keys again, so that there is history to compact.
  await fillKeys(member.client, keys / 2);
  const load = new WriteLoad({
    endpoints: () => [member.client],
    perSecond: values.rate,
    prefix: "going-on",
    valueBytes: 256,
    keySpace: 2000,
  });
  load.start();
  const client = new Client({ endpoints: [member.clientUrl] });
  try {
    await measureDuring("writes only", () => sleep(IDLE_MS));
    await measureDuring("snapshot", async () => {
      let size = 0;
      for await (const { blob } of client.maintenance.snapshot({})) size += blob.length;
      verdicts.report(`snapshot of ${mebibytes(size)}`);
    });
    await measureDuring("RangeStream of all keys", () => streamAll(member));
    const { header } = await member.client.status();
    await measureDuring("compaction", () =>
      client.kv.compact({ revision: header?.revision ?? 0n, physical: true }, { timeoutMs: LONG_CALL_TIMEOUT_MS }),
    );
    await measureDuring("HashKV", () =>
      client.maintenance.hashKV({ revision: 0n }, { timeoutMs: LONG_CALL_TIMEOUT_MS }),
    );
    await measureDuring(`${String(READERS)} clients reading 5 MB ranges`, () => readRanges(member));
    await measureDuring("one range over all keys, keys only, sorted", () =>
      client.kv.range(
        { key: bytes("filled/"), rangeEnd: bytes("filled0"), keysOnly: true, sortOrder: 2, sortTarget: 3, limit: 100n },
        { timeoutMs: LONG_CALL_TIMEOUT_MS },
      ),
    );
    await measureDuring("defragmentation", () =>
      client.maintenance.defragment({}, { timeoutMs: LONG_CALL_TIMEOUT_MS }),
    );
  } finally {
    client.close();
    await load.stop();
  }
  return checkNoWriteLost(verdicts, member.client, load);
}

async function streamAll({ client, clientUrl }: ClusterMember): Promise<void> {
  const heapBytes = async (): Promise<number> => {
    const { memstats } = (await (await fetch(`${clientUrl}/debug/vars`)).json()) as { memstats: { HeapAlloc: number } };
    return memstats.HeapAlloc;
  };
  const before = await heapBytes();
  let [peakBytes, count] = [before, 0];
  const all = { key: bytes("filled/"), rangeEnd: bytes("filled0") };
  for await (const { rangeResponse } of client.stream(KV.method.rangeStream, all)) {
    count += rangeResponse?.kvs.length ?? 0;
    peakBytes = Math.max(peakBytes, await heapBytes());
  }
  verdicts.check(
    count === keys && peakBytes - before < MAX_STREAM_HEAP_GROWTH_BYTES,
    `${String(count)} keys are streamed with at most ${mebibytes(peakBytes - before)} more in the heap`,
  );
}

async function readRanges(member: ClusterMember): Promise<void> {
  const deadlineMs = performance.now() + READING_MS;
  let count = 0;
  let received = 0;
  const reader = async (position: number): Promise<void> => {
    const client = new Client({ endpoints: [member.clientUrl] });
    while (performance.now() < deadlineMs) {
      const from = (position * 7919 + count * KEYS_PER_RANGE) % Math.max(1, keys - KEYS_PER_RANGE);
      const { kvs } = await client.kv.range(
        { key: filledKey(from), rangeEnd: filledKey(from + KEYS_PER_RANGE) },
        { timeoutMs: LONG_CALL_TIMEOUT_MS },
      );
      count++;
      received += kvs.reduce((sum, kv) => sum + kv.key.length + kv.value.length, 0);
    }
    client.close();
  };
  await Promise.all(Array.from({ length: READERS }, (_, position) => reader(position)));
  verdicts.report(`${String(count)} ranges, ${mebibytes(received / Math.max(1, count))} each`);
}

/** Runs a workload and checks the member's event-loop delay during it. */
async function measureWorkload(options: {
  readonly member: ClusterMember;
  readonly monitor: EventLoopMonitor;
  readonly name: string;
  readonly work: () => Promise<unknown>;
}): Promise<void> {
  const { member, monitor, name, work } = options;
  await monitor.begin();
  const startMs = performance.now();
  const before = processMemory(member.pid).anonymous;
  await work();
  const seconds = ((performance.now() - startMs) / 1000).toFixed(1);
  const { isWithinLimits, text } = await monitor.end();
  const after = processMemory(member.pid).anonymous;
  verdicts.checkFigure(
    isWithinLimits,
    `${name} (${seconds} s): the event loop was ${text}; RssAnon ${mebibytes(before)} → ${mebibytes(after)}`,
  );
}

await verdicts.conclude(main);
