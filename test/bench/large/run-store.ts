import { totalmem } from "node:os";
import type { ClusterMember } from "../../support/members/cluster.ts";
import { MemoryCgroup } from "../../support/processes/memory-cgroup.ts";
import { processCpuSeconds } from "../../support/processes/process-stats.ts";
import { measureColdStart } from "../cold/run-server.ts";
import { withPeakMemory } from "../growth/peak-memory.ts";
import type { StepResult } from "../shared/comparison.ts";
import { startCluster, type Contender } from "../shared/contender.ts";
import { deviceBytes } from "../shared/device.ts";
import { FIXED_BYTES, storeBytes } from "../shared/disk.ts";
import { driverFor, type Driver, type DriverOptions, type Figures } from "../shared/driver.ts";
import { measureDisk, measureMemory, sequence } from "../shared/measurements.ts";
import { settle } from "../shared/settle.ts";
import { supervise } from "../shared/supervise.ts";
import { API_SERVERS, steadyStoreBytes } from "../steady/run-case.ts";
import { UsageMeter } from "../steady/usage-meter.ts";
import { finishedCompactions, type FilledStore } from "./compactions.ts";
import { DiskMeter } from "./disk-meter.ts";
import type { Options } from "./options.ts";

const FILL_CLIENTS = 8;
/** The size of a pod in `driver/resources.go`. The first read after the restart checks it. */
const POD_BYTES = 6000;
/** The warm-up, and the age of the revision to which the load compacts, as a share of the time between compactions. */
const SHORT_SHARE = 1 / 20;

export interface StoreRun extends Options {
  /** The size of each of the store's values. The load runs only if it is that of the large values. */
  readonly valueBytes: number;
  readonly server: Contender;
  readonly driverProgram: string;
}

type DriverWith = (options: Omit<DriverOptions, "signal">) => Driver;

/** Estimates the bytes that the member stores if it never reclaims any. */
export function diskBytes({ store, pods, rate, largeRate, seconds }: Options): number {
  const largeBytes = storeBytes({ ...store, keys: store.keys + largeRate * seconds, seconds: 0 });
  return largeBytes + steadyStoreBytes(pods, rate * seconds) + 2 * FIXED_BYTES;
}

/** Fills a fresh member, restarts it under the memory limit with an empty page cache, measures it, and removes it. */
export async function* runStore(run: StoreRun): AsyncGenerator<StepResult> {
  const { store, valueBytes, server } = run;
  await using cleanUp = new AsyncDisposableStack();
  // Until the restart, the limit is the machine's whole memory.
  const cgroup = cleanUp.use(new MemoryCgroup(Math.ceil(totalmem() / 1024 ** 2)));
  const layout = { size: 1, quotaBytes: 2 * diskBytes(run), wrapper: cgroup.wrapper };
  const member = (await startCluster(server, layout, cleanUp)).member(0);
  const { signal } = cleanUp.adopt(new AbortController(), (controller) => controller.abort());
  const workload = { keys: run.pods, valueBytes: POD_BYTES, seconds: run.seconds };
  const storeFlags = { folder: member.dataDir, "large-keys": store.keys, "large-value-bytes": valueBytes };
  const driverWith: DriverWith = ({ flags, ...options }) =>
    driverFor(run.driverProgram, workload, { ...options, flags: { ...storeFlags, ...flags }, signal });
  const driver = driverWith({});
  const measure = async (name: string, task: () => Promise<Figures>): Promise<StepResult> => ({
    step: `${valueBytes.toLocaleString("en-US")} B: ${name}`,
    figures: await supervise(name, [member], task),
  });

  const fillResult = await measure("fill", () => fill(member, driver));
  yield fillResult;
  const { keys: rows = Number.NaN, revision = Number.NaN } = fillResult.figures;
  const filled = { rows, revision };
  await member.kill();
  await driver("", "evict", 0);
  cgroup.setLimit(run.memoryLimitMib);
  yield await measure("restart after kill -9", () => sequence(measureColdStart, measureMemory)(member, driver));
  yield await measure("compaction, idle", () => compactIdle(member, driver, filled));
  if (valueBytes !== store.valueBytes) return;

  using diskMeter = new DiskMeter(member, run);
  const load = await measure("steady load", () => runLoad(run, member, driverWith, diskMeter));
  yield load;
  const { compactions: count = Number.NaN } = load.figures;
  const compactions = await supervise("compactions", [member], () => finishedCompactions(member, filled, 1 + count));
  for (const [number, figures] of compactions.entries())
    if (number > 0) yield { step: `compaction ${String(number)} under load`, figures };
  yield { step: "disk under load", figures: diskMeter.figures };
  await supervise("key count", [member], () => driver(member.clientUrl, "steady-count", 1));
}

async function fill(member: ClusterMember, driver: Driver): Promise<Figures> {
  const startMs = performance.now();
  await driver(member.clientUrl, "steady-fill", FILL_CLIENTS);
  const seconds = (performance.now() - startMs) / 1000;
  await settle([member]);
  return { seconds, ...(await measureDisk(member)), ...(await driver(member.clientUrl, "steady-count", 1)) };
}

async function compactIdle(member: ClusterMember, driver: Driver, filled: FilledStore): Promise<Figures> {
  const before = { read: deviceBytes().read, cpuSeconds: processCpuSeconds(member.pid) };
  const peak = await withPeakMemory({ peakMib: member.pid }, driver(member.clientUrl, "compact-idle", 1));
  const readMib = (deviceBytes().read - before.read) / 1024 ** 2;
  const cpuSeconds = processCpuSeconds(member.pid) - before.cpuSeconds;
  const [compaction] = await finishedCompactions(member, filled, 1);
  return { ...compaction, ...peak, readMib, cpuSeconds };
}

/**
 * Runs the steady load. Each compaction keeps only a short history, so that the disk's use repeats from the first
 * compaction on. The last compaction comes half an interval before the end, so that it runs under the load.
 */
async function runLoad(
  { rate, largeRate, compactEverySeconds }: Options,
  member: ClusterMember,
  driverWith: DriverWith,
  diskMeter: DiskMeter,
): Promise<Figures> {
  const duration = (share: number): string => `${(share * compactEverySeconds).toFixed(3)}s`;
  const flags = {
    rate,
    "large-rate": largeRate,
    "warm-up": duration(SHORT_SHARE),
    "compact-every": duration(1),
    "compact-first": duration(SHORT_SHARE + 1 / 2),
    "compact-lag": duration(SHORT_SHARE),
    // The Go client would otherwise hide a failed read by repeating it.
    attempts: 1,
  };
  using usageMeter = new UsageMeter([member]);
  const onPhase = ({ measuring }: Figures): void => {
    for (const meter of [usageMeter, diskMeter]) {
      if (measuring === 1) meter.start();
      if (measuring === 0) meter.stop();
    }
  };
  const running = driverWith({ flags, onPhase })(member.clientUrl, "steady", API_SERVERS);
  const load = await withPeakMemory({ peakMib: member.pid }, running);
  return { ...load, ...usageMeter.figures(load["valueBytes"] ?? Number.NaN) };
}
