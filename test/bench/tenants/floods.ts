import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { ClusterMember } from "#/test/support/members/cluster.ts";
import type { StepResult } from "../shared/comparison.ts";
import { etcdContender, scratchFolder } from "../shared/contender.ts";
import { CpuMeter } from "../shared/cpu-meter.ts";
import { perOperation, type CpuUsage } from "../shared/cpu-usage.ts";
import { driverFor, type Figures } from "../shared/driver.ts";
import type { Histogram } from "../shared/histogram.ts";
import { waitUntilIdle, type IdleWait } from "../shared/settle.ts";
import { supervise } from "../shared/supervise.ts";
import type { Options } from "./options.ts";
import { startMember, type PolicyContender } from "./start-member.ts";

export const ALONE = "alone";
export const WITH_LIMITS = "Kvorum with limits";
export const QUIET_TENANT = { updatesPerSecond: 100, pods: 1500 };
/** The keys that one list of the flood returns. */
export const LISTED = { keys: 1000, valueBytes: 4096 };
export const FLOOD_LIMITS = {
  requestsPerSecond: 200,
  readBytesPerSecond: "2Mi",
  writeBytesPerSecond: "256Ki",
  watches: 50,
};

interface Flood {
  readonly title: string;
  /** The step of `driver/tenants.go`. */
  readonly step: string;
  readonly clients: number;
}

/** The puts come last, because they leave the member with background work. */
const FLOODS: readonly Flood[] = [
  { title: "16 clients list 4 MB", step: "flood-lists", clients: 16 },
  { title: "50 clients replace up to 5,000 watches", step: "flood-watches", clients: 51 },
  { title: "200 clients put 1 KiB", step: "flood-puts", clients: 200 },
];
/** The first warm-up is longer, because V8 compiles the request path during it. */
const WARM_UP_SECONDS = { first: 5, later: 2, trial: 1 };
/** Each run of the quiet tenant numbers its events from its own multiple of this. */
const EVENTS_PER_RUN = 1_000_000;
const BETWEEN_RUNS: IdleWait = { windowMs: 200, timeoutMs: 3000 };

interface Bench {
  readonly member: ClusterMember;
  readonly program: string;
  readonly options: Options;
  readonly scratch: string;
  readonly signal: AbortSignal;
}

/** One run of the quiet tenant, with the member's CPU time during its measured part. */
interface QuietRun extends Omit<StepResult, "step"> {
  readonly cpu: readonly CpuUsage[];
}

/** Returns the servers on which the floods run. */
export function floodContenders({ kvorum }: Options): readonly PolicyContender[] {
  const limits = [{ prefix: "/registry/" }, { prefix: "/flood/", ...FLOOD_LIMITS }];
  return [
    etcdContender(),
    { ...kvorum, label: "Kvorum without limits" },
    { ...kvorum, label: WITH_LIMITS, policy: { limits } },
  ];
}

/** Starts and fills a member, and measures the quiet tenant alone and under each flood. */
export async function* runFloods(
  server: PolicyContender,
  program: string,
  options: Options,
): AsyncGenerator<StepResult> {
  await using cleanUp = new AsyncDisposableStack();
  const member = await startMember(server, cleanUp);
  const scratch = scratchFolder(cleanUp);
  const { signal } = cleanUp.adopt(new AbortController(), (controller) => controller.abort());
  const bench = { member, program, options, scratch, signal };
  await supervise(`fill, ${server.label}`, [member], async () => {
    const pods = { keys: QUIET_TENANT.pods, valueBytes: 0, seconds: 0 };
    await driverFor(program, pods, { signal })(member.clientUrl, "steady-fill", 1);
    await driverFor(program, { ...LISTED, seconds: 0 }, { signal })(member.clientUrl, "flood-fill", 1);
  });
  for (const [run, flood] of [undefined, ...FLOODS].entries()) {
    await waitUntilIdle([member], BETWEEN_RUNS);
    const step = flood?.title ?? ALONE;
    const measure = () => (flood ? underFlood(bench, flood, run) : runQuietTenant(bench, run));
    const { cpu, figures, ...result } = await supervise(`${step}, ${server.label}`, [member], measure);
    yield { step, ...result, figures: { ...figures, ...perOperation(cpu, requests(figures, options.seconds)) } };
  }
}

/** Counts the quiet tenant's updates and the flood's requests during the measured time. */
function requests(figures: Figures, seconds: number): number {
  const { operations = Number.NaN, acceptedPerSecond = 0, refusedPerSecond = 0 } = figures;
  return operations + (acceptedPerSecond + refusedPerSecond) * seconds;
}

async function underFlood(bench: Bench, flood: Flood, run: number): Promise<QuietRun> {
  const { member, program, scratch, signal } = bench;
  const stopFile = join(scratch, `stop-${flood.step}`);
  const started = Promise.withResolvers<Figures>();
  const driverOptions = { flags: { file: stopFile, attempts: 1 }, signal, onPhase: started.resolve };
  const [floodFigures, quiet] = await Promise.all([
    driverFor(program, { ...LISTED, seconds: 0 }, driverOptions)(member.clientUrl, flood.step, flood.clients),
    started.promise.then(async () => {
      const result = await runQuietTenant(bench, run);
      writeFileSync(stopFile, "");
      return result;
    }),
  ]);
  return { ...quiet, figures: { ...quiet.figures, ...floodFigures } };
}

/** Runs the load of the steady benchmark, without compactions. */
async function runQuietTenant(bench: Bench, run: number): Promise<QuietRun> {
  const { member, program, options, scratch, signal } = bench;
  const file = join(scratch, "histograms.json");
  const warmUpSeconds = WARM_UP_SECONDS[options.isTrial ? "trial" : run === 0 ? "first" : "later"];
  const flags = {
    rate: QUIET_TENANT.updatesPerSecond,
    "warm-up": `${String(warmUpSeconds)}s`,
    "compact-every": "24h",
    attempts: 1,
    from: run * EVENTS_PER_RUN,
    // The driver syncs this folder's files after the warm-up. Syncing the member's would disturb the measurement.
    folder: scratch,
    file,
  };
  const workload = { keys: QUIET_TENANT.pods, valueBytes: 0, seconds: options.seconds };
  let meter: CpuMeter | undefined;
  let cpu: readonly CpuUsage[] = [];
  const onPhase = ({ measuring }: Figures): void => {
    if (measuring === 1) meter = new CpuMeter([member]);
    if (measuring === 0) cpu = meter?.read() ?? [];
  };
  const figures = await driverFor(program, workload, { flags, signal, onPhase })(member.clientUrl, "steady", 1);
  return { figures, cpu, histograms: JSON.parse(readFileSync(file, "utf8")) as Record<string, Histogram> };
}
