import { must } from "#/server/lib/base/assert.ts";
import type { StepResult } from "../shared/comparison.ts";
import { scratchFolder, startCluster, type Contender } from "../shared/contender.ts";
import { DisturbanceMeter } from "../shared/disturbance-meter.ts";
import type { Disturbance } from "../shared/disturbance.ts";
import { driverFor, type DriverFlags, type Figures } from "../shared/driver.ts";
import { driverTlsFlags, issueCertificate } from "../shared/mutual-tls.ts";
import { settle } from "../shared/settle.ts";
import { supervise } from "../shared/supervise.ts";
import { stepName, type SteadyCase } from "./cases.ts";
import type { Options } from "./options.ts";
import { Relays } from "./relays.ts";
import { UsageMeter } from "./usage-meter.ts";

/** The connections of a fill, and those of the driver's step `steady`. */
export const API_SERVERS = 3;
const AGING_CLIENTS = 16;
/** kubeadm sets this interval. */
const PROGRESS_SECONDS = 5;
const PROGRESS_FLAG = `--watch-progress-notify-interval=${String(PROGRESS_SECONDS)}s`;
/** The figures that have a meaning without updates. */
const IDLE_FIGURES = new Set(["cpuPercent", "wakeUpsPerSecond", "anonymousMib", "progressPerSecond"]);
const MIN_QUOTA_BYTES = 8 * 1024 ** 3;
/** Upper estimates for the objects of both steady loads. A pod's bytes include its share of the other objects. */
const BYTES_PER_POD = 7500;
const BYTES_PER_UPDATE = 3500;

/** Estimates the bytes that one member stores if it never reclaims any. */
export function storeBytes({ rate, pods, agingUpdates, seconds, warmUpSeconds }: SteadyCase): number {
  return steadyStoreBytes(pods, agingUpdates + rate * (warmUpSeconds + seconds));
}

/** Estimates the bytes of the steady load's objects after a number of updates. */
export function steadyStoreBytes(pods: number, updates: number): number {
  return pods * BYTES_PER_POD + updates * BYTES_PER_UPDATE;
}

/** Starts and fills a cluster, measures it under the steady load, and removes it. */
export async function* runCase(
  steadyCase: SteadyCase,
  options: Options,
  server: Contender,
  driverProgram: string,
): AsyncGenerator<StepResult> {
  const { roundTripMs } = steadyCase;
  await using cleanUp = new AsyncDisposableStack();
  const tls = await issueCertificate(scratchFolder(cleanUp));
  const relays = roundTripMs === undefined ? undefined : cleanUp.use(new Relays(driverProgram, roundTripMs));
  const layout = {
    size: steadyCase.members,
    quotaBytes: Math.max(MIN_QUOTA_BYTES, 4 * storeBytes(steadyCase)),
    tls,
    ...(relays && { advertisedPeerPort: (_index: number, peerPort: number) => relays.start(peerPort) }),
  };
  const withProgress = { ...server, flags: [PROGRESS_FLAG, ...server.flags] };
  const { members, endpoints, folder } = await startCluster(withProgress, layout, cleanUp);
  const { signal } = cleanUp.adopt(new AbortController(), (controller) => controller.abort());
  const flags = {
    ...loadFlags(steadyCase, options),
    folder,
    ...driverTlsFlags(tls),
    ...(relays && { echo: relays.echoAddress }),
  };
  const meter = cleanUp.use(new UsageMeter(members));
  let machine: DisturbanceMeter | undefined;
  let disturbance: Disturbance | undefined;
  let usage: Figures | undefined;
  const onPhase = (phase: Figures): void => {
    const { measuring, operations, quietEnded } = phase;
    if (measuring === 1) {
      machine = cleanUp.use(new DisturbanceMeter());
      meter.start();
    }
    if (measuring === 0) {
      meter.stop();
      disturbance = machine?.read();
    }
    // The driver also reports the load's figures before a quiet time, whose disk writes must not count.
    if (operations !== undefined) usage ??= meter.figures(phase);
    if (quietEnded === 1) usage = { ...usage, quietAnonymousMib: meter.currentAnonymousMib() };
  };
  const workload = { keys: steadyCase.pods, valueBytes: 0, seconds: steadyCase.seconds };
  const driver = driverFor(driverProgram, workload, { flags, signal, onPhase });
  await supervise(`fill, ${server.label}`, members, async () => {
    await driver(endpoints.join(","), "api-servers-fill", API_SERVERS);
    await settle(members);
  });
  const load = await supervise(`steady load, ${server.label}`, members, () =>
    driver(endpoints.join(","), "api-servers", steadyCase.agingUpdates === 0 ? 1 : AGING_CLIENTS),
  );
  if (steadyCase.rate === 0 && steadyCase.seconds > 3 * PROGRESS_SECONDS && load["progressPerSecond"] === 0)
    throw new Error(`${server.label} sent no progress notifications, so its idle cost is not comparable`);
  const figures = Object.entries({ ...load, ...must(usage) }).filter(
    ([name]) => steadyCase.rate > 0 || IDLE_FIGURES.has(name),
  );
  yield { step: stepName(steadyCase), figures: Object.fromEntries(figures), disturbance };
}

function loadFlags(steadyCase: SteadyCase, options: Options): DriverFlags {
  const { rate, listRate = 0, agingUpdates, warmUpSeconds, quietSeconds } = steadyCase;
  return {
    rate,
    "list-rate": listRate,
    "aging-updates": agingUpdates,
    "warm-up": `${String(warmUpSeconds)}s`,
    quiet: `${String(quietSeconds)}s`,
    "compact-every": rate === 0 ? "24h" : `${String(options.compactEverySeconds)}s`,
    // The Go client would otherwise hide a failed read by repeating it.
    attempts: 1,
  };
}
