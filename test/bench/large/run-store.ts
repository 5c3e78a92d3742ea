import { existsSync } from "node:fs";
import { tmpdir, totalmem } from "node:os";
import { join } from "node:path";
import type { ClusterMember } from "#/test/support/members/cluster.ts";
import { MemoryCgroup } from "#/test/support/processes/memory-cgroup.ts";
import { withPeakMemory } from "../shared/peak-memory.ts";
import type { StepResult } from "../shared/comparison.ts";
import { scratchFolder, startCluster, type Contender } from "../shared/contender.ts";
import { withDeviceTraffic } from "../shared/device.ts";
import { FIXED_BYTES, storeBytes, usedBytes } from "../shared/disk.ts";
import { driverFor, type Driver, type DriverOptions, type Figures } from "../shared/driver.ts";
import { measureMaintenance, measureMemory, measureRestart } from "../shared/measurements.ts";
import { settle } from "../shared/settle.ts";
import { supervise } from "../shared/supervise.ts";
import { API_SERVERS, steadyStoreBytes } from "../steady/run-case.ts";
import { UsageMeter } from "../steady/usage-meter.ts";
import { buildStore } from "./build-store.ts";
import { finishedCompactions } from "./compactions.ts";
import { DiskMeter } from "./disk-meter.ts";
import type { Options } from "./options.ts";

const FILL_CLIENTS = 8;
/** The size of a pod in `driver/resources.go`. The first read after the restart checks it. */
const POD_BYTES = 6000;
/** The warm-up, and the age of the revision to which the load compacts, as a share of the time between compactions. */
const SHORT_SHARE = 1 / 20;

export interface StoreRun extends Options {
  readonly server: Contender;
  readonly driverProgram: string;
}

type DriverWith = (options: Omit<DriverOptions, "signal">) => Driver;

/** Estimates the bytes that the member stores if it never reclaims any. */
export function diskBytes({ store, pods, rate, largeRate, seconds }: Options): number {
  const largeBytes = storeBytes({ ...store, keys: store.keys + largeRate * seconds, seconds: 0 });
  return largeBytes + steadyStoreBytes(pods, rate * seconds) + 2 * FIXED_BYTES;
}

/** Fills a member, restarts it under the memory limit with an empty page cache, and measures it. */
export async function* runStore(run: StoreRun): AsyncGenerator<StepResult> {
  const { store, keep, compression } = run;
  await using cleanUp = new AsyncDisposableStack();
  const folder = keep === undefined ? join(scratchFolder(cleanUp), "data") : join(tmpdir(), keep);
  if (!existsSync(join(folder, "member"))) await buildStore(folder, store, compression);
  // Until the restart, the limit is the machine's whole memory.
  const cgroup = cleanUp.use(new MemoryCgroup(Math.ceil(totalmem() / 1024 ** 2)));
  const layout = { size: 1, quotaBytes: 2 * diskBytes(run), wrapper: cgroup.wrapper };
  const server = { ...run.server, flags: [...run.server.flags, `--data-dir=${folder}`] };
  const member = (await startCluster(server, layout, cleanUp)).member(0);
  const { signal } = cleanUp.adopt(new AbortController(), (controller) => controller.abort());
  const workload = { keys: run.pods, valueBytes: POD_BYTES, seconds: run.seconds };
  const storeFlags = { folder, compression, "large-keys": store.keys, "large-value-bytes": store.valueBytes };
  const driverWith: DriverWith = ({ flags, ...options }) =>
    driverFor(run.driverProgram, workload, { ...options, flags: { ...storeFlags, ...flags }, signal });
  const driver = driverWith({});
  const measure = async (step: string, task: () => Promise<Figures>): Promise<StepResult> => ({
    step,
    figures: { ...(await supervise(step, [member], task)), diskMib: usedBytes(folder) / 1024 ** 2 },
  });
  const restart = async (step: string): Promise<StepResult> => {
    await member.kill();
    await driver("", "evict", 0);
    cgroup.setLimit(run.memoryLimitMib);
    return measure(step, () => withDeviceTraffic(() => start(member, driver)));
  };
  const countKeys = (): Promise<Figures> =>
    supervise("key count", [member], () => driver(member.clientUrl, "steady-count", 1));

  await supervise("fill", [member], () => fill(member, driverWith));
  const { revision = Number.NaN } = await countKeys();
  for (let round = 0; round < run.restarts; round++) yield await restart("restart after kill -9");

  using diskMeter = new DiskMeter(folder, run);
  const load = await measure("steady load", () => runLoad({ ...run, revision }, member, driverWith, diskMeter));
  yield load;
  const { compactions: count = Number.NaN } = load.figures;
  const compactions = await supervise("compactions", [member], () => finishedCompactions(member, count));
  for (const [index, figures] of compactions.entries()) yield { step: `compaction ${String(index + 1)}`, figures };
  yield { step: "disk under load", figures: diskMeter.figures };
  yield await restart("restart after kill -9, after the compactions");
  yield await measure("defragmentation", () =>
    withDeviceTraffic(() => withPeakMemory({ peakMib: member.pid }, measureMaintenance("defragment")(member, driver))),
  );
  await countKeys();
}

/** Adds the objects of the steady load. */
async function fill(member: ClusterMember, driverWith: DriverWith): Promise<void> {
  await driverWith({ flags: { "large-keys": 0 } })(member.clientUrl, "steady-fill", FILL_CLIENTS);
  await settle([member]);
}

async function start(member: ClusterMember, driver: Driver): Promise<Figures> {
  const { seconds = Number.NaN } = await measureRestart(member, driver);
  return { restartSeconds: seconds, ...(await measureMemory(member)) };
}

/**
 * Runs the steady load. Each compaction keeps only a short history, so that the disk's use repeats from the first
 * compaction on. The last compaction comes half an interval before the end, so that it runs under the load.
 */
async function runLoad(
  { rate, largeRate, compactEverySeconds, revision }: Options & { readonly revision: number },
  member: ClusterMember,
  driverWith: DriverWith,
  diskMeter: DiskMeter,
): Promise<Figures> {
  const duration = (share: number): string => `${(share * compactEverySeconds).toFixed(3)}s`;
  const flags = {
    rate,
    // A kept store has fewer events than revisions, so the new events get unused names.
    from: revision,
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
  return { ...load, ...usageMeter.figures(load) };
}
