import { setTimeout as sleep } from "node:timers/promises";
import { seriesValue } from "#/operator/types/metrics-text.ts";
import { Cluster, type ClusterMember } from "#/test/support/members/cluster.ts";
import { FILLED_VALUE_BYTES, fillKeys } from "#/test/support/clients/fill-keys.ts";
import { EventLoopMonitor } from "#/test/support/metrics/event-loop-monitor.ts";
import { mebibytes, processMemory } from "#/test/support/processes/process-stats.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import { TcpProxy } from "#/test/support/network/tcp-proxy.ts";
import { keepOption, parseNumber, serverOption, suiteCommand } from "#/test/support/harness/suite-command.ts";
import { Verdicts } from "#/test/support/harness/verdicts.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";
import { WriteLoad } from "#/test/support/clients/write-load.ts";
import { checkData } from "#/test/support/clients/check-data.ts";

const values = suiteCommand(
  "catch-up",
  `A follower falls behind the compacted log and catches up by snapshot while writes continue. The transfer is cut once in the
middle. The leader's anonymous memory may grow by less than 64 MiB, its event loop may be late by at most 10 ms (p99.9) and
50 ms (longest) more than an idle process, and all members must end with the same HashKV.

The test separates the cost of the transfer from the normal cost of the writes. Under the writes alone, the heap
grows by about 50 MiB until V8 collects it. The first collection also frees the garbage from filling the cluster.
The follower therefore restarts after that collection and two more. The second follows within seconds, because V8 reclaims
the memory that the first found free. Only the time from the second to the third is a full cycle, which is the baseline.`,
)
  .option("--keys <n>", "keys of 1 KiB that the follower has missed", parseNumber, 1_000_000)
  .option("--rate <n>", "background writes per second", parseNumber, 500)
  .option(
    "--rounds <n>",
    "further collections in the leader before the follower restarts (0 compares with 5 s of writes)",
    parseNumber,
    2,
  )
  .addOption(serverOption())
  .option("--no-priority", "do not raise the leader's priority (nice, needs root) to imitate a dedicated machine")
  .addOption(keepOption())
  .parse()
  .opts();

/** The maximum growth of the leader's anonymous memory during the transfer. */
const MEMORY_GROWTH_MAX = 64 * 1024 * 1024;
const SAMPLE_MS = 100;
/** The minimum duration of the baseline, in which only the writes run. */
const BASELINE_MS = 5000;
/** The time limit from one major garbage collection in the leader to the next. */
const GC_CYCLE_TIMEOUT_MS = 300_000;
const HEAP_POLL_MS = 2000;
const CATCH_UP_TIMEOUT_MS = 600_000;
/** Keeps the log short, so that the entries a follower needs are soon compacted. The quota in `FLAGS` fits all keys. */
const SNAPSHOT_COUNT = 1000;
/** The number of entries after which the start of the log has certainly been compacted. */
const MISSED_ENTRIES = 3n * BigInt(SNAPSHOT_COUNT);
const FLAGS = [
  `--snapshot-count=${String(SNAPSHOT_COUNT)}`,
  "--snapshot-catchup-entries=500",
  "--quota-backend-bytes=8589934592",
];

const { keys } = values;
const binary = serverBinary(values.server);
/**
 * The number of garbage collections that the baseline spans. It is 0 for other servers, because only Kvorum reports its
 * collections and the wait would time out.
 */
const rounds = binary.isKvorum ? values.rounds : 0;
const verdicts = new Verdicts();

/** A proxy in front of the peer ports that cuts the first snapshot transfer halfway through. */
class SnapshotCutter {
  cuts = 0;
  #isArmed = false;

  arm(): void {
    this.#isArmed = true;
  }

  async startProxy(peerPort: number): Promise<number> {
    const proxy = await TcpProxy.start(peerPort, (connection) => {
      if (!connection.opening.subarray(0, 40).toString("latin1").startsWith("POST /raft/snapshot")) return;
      const middle = (keys * FILLED_VALUE_BYTES) / 2;
      if (!this.#isArmed || connection.sentBytes < middle) return;
      this.#isArmed = false;
      this.cuts++;
      console.log(`cut the snapshot after ${mebibytes(connection.sentBytes)}`);
      connection.cut();
    });
    return proxy.port;
  }
}

async function catchUp(): Promise<void> {
  const cutter = new SnapshotCutter();
  const cluster = await Cluster.create({
    binary,
    size: 3,
    flags: FLAGS,
    advertisedPeerPort: (_index, peerPort) => cutter.startProxy(peerPort),
  });
  let hasPassed = false;
  try {
    await cluster.start();
    const leader = await cluster.leader();
    const follower = cluster.members.find((member) => member !== leader);
    if (!follower) throw new Error("there is no follower");
    await follower.kill();
    await fillKeys(leader.client, keys);
    cutter.arm();
    // The leader may have changed while the keys were written.
    hasPassed = await checkCatchUp(follower, await cluster.leader(), cluster, cutter);
  } finally {
    await cluster.destroy(values.keep || !hasPassed);
  }
}

/**
 * Restarts the follower under write load and checks how it catches up. Returns whether all members end with the same
 * HashKV.
 */
async function checkCatchUp(
  follower: ClusterMember,
  leader: ClusterMember,
  cluster: Cluster,
  cutter: SnapshotCutter,
): Promise<boolean> {
  const alive = cluster.members.filter((member) => member !== follower);
  const load = new WriteLoad({
    endpoints: () => alive.map((member) => member.client),
    perSecond: values.rate,
    prefix: "going-on",
    valueBytes: 256,
    // A new key for each write would grow the index, which would distort the measurement.
    keySpace: 2000,
  });
  load.start();
  const memory = new MemorySampler(leader.pid);
  const monitor = await EventLoopMonitor.start(leader, { hasHighPriority: values.priority });
  const baseline = await measureBaseline(leader, memory);
  await monitor.begin();
  const startMs = performance.now();
  follower.start();
  await waitForCatchUp(follower, leader);
  const tookMs = performance.now() - startMs;
  const peak = memory.takeMax();
  memory.stop();
  const loopDelay = await monitor.end();
  monitor.stop();
  const isSameLeader = (await cluster.leader()) === leader;
  await load.stop();

  console.log(`caught up ${(tookMs / 1000).toFixed(1)} s after its start; ${load.rate.toFixed(0)} writes/s continued`);
  const growth = peak - baseline;
  verdicts.check(cutter.cuts === 1, `the transfer was cut once in the middle: ${String(cutter.cuts)} times`);
  verdicts.check(hasAppliedSnapshot(follower), "the follower was sent a snapshot");
  verdicts.check(isSameLeader, "the leader did not change");
  const memoryText = `the leader's RssAnon grew by ${mebibytes(growth)} (${mebibytes(baseline)} → ${mebibytes(peak)}), limit ${mebibytes(MEMORY_GROWTH_MAX)}`;
  if (binary.isKvorum) verdicts.check(growth < MEMORY_GROWTH_MAX, memoryText);
  else verdicts.report(memoryText);
  if (binary.isKvorum) verdicts.checkFigure(loopDelay.isWithinLimits, `the leader's event loop was ${loopDelay.text}`);
  return checkData(verdicts, cluster, load);
}

/** Returns the leader's peak memory while only the writes run. */
async function measureBaseline(leader: ClusterMember, memory: MemorySampler): Promise<number> {
  await sleep(BASELINE_MS);
  await waitUntil("the start of the log is compacted", async () => {
    const { raftAppliedIndex } = await leader.client.status();
    return raftAppliedIndex > MISSED_ENTRIES ? true : undefined;
  });
  if (rounds === 0) return memory.takeMax();
  await waitForMajorCollections(leader, 1);
  memory.takeMax();
  await waitForMajorCollections(leader, rounds);
  return memory.takeMax();
}

/** Waits until V8 has run `times` more major garbage collections in the member. */
async function waitForMajorCollections(member: ClusterMember, times: number): Promise<void> {
  const startMs = performance.now();
  const before = await heapCollections(member);
  await waitUntil(
    "V8 has collected the leader's whole heap",
    async () => ((await heapCollections(member)) >= before + times ? true : undefined),
    { timeoutMs: times * GC_CYCLE_TIMEOUT_MS, everyMs: HEAP_POLL_MS },
  );
  const seconds = (performance.now() - startMs) / 1000;
  console.log(`the leader's heap was collected ${String(times)} times within ${seconds.toFixed(0)} s of writes`);
}

async function heapCollections(member: ClusterMember): Promise<number> {
  const text = await (await fetch(`${member.clientUrl}/metrics`)).text();
  return seriesValue(text, 'nodejs_gc_duration_seconds_count{kind="major"}') ?? 0;
}

/** Waits until the follower's applied index is close to the leader's. */
async function waitForCatchUp(follower: ClusterMember, leader: ClusterMember): Promise<void> {
  await waitUntil(
    "the follower has caught up",
    async () => {
      const { raftAppliedIndex } = await leader.client.status();
      const followerStatus = await follower.client.status(2000);
      return followerStatus.raftAppliedIndex + 200n >= raftAppliedIndex ? true : undefined;
    },
    { timeoutMs: CATCH_UP_TIMEOUT_MS, everyMs: 200 },
  );
}

/** Checks whether the follower has logged that it applied a snapshot. etcd and Kvorum log the same message. */
function hasAppliedSnapshot(follower: ClusterMember): boolean {
  return follower.lastLog(100_000).includes("applied snapshot");
}

/** Tracks a process's peak anonymous memory by sampling the kernel's statistics. */
class MemorySampler {
  #max = 0;
  readonly #timer: NodeJS.Timeout;

  constructor(pid: number) {
    const sample = (): void => {
      this.#max = Math.max(this.#max, processMemory(pid).anonymous);
    };
    sample();
    this.#timer = setInterval(sample, SAMPLE_MS);
  }

  /** Returns the peak since the last call and resets it. */
  takeMax(): number {
    const max = this.#max;
    this.#max = 0;
    return max;
  }

  stop(): void {
    clearInterval(this.#timer);
  }
}

await verdicts.conclude(catchUp);
