import type { StepResult } from "../shared/comparison.ts";
import { scratchFolder, startCluster, type Contender } from "../shared/contender.ts";
import { DisturbanceMeter } from "../shared/disturbance-meter.ts";
import type { Disturbance } from "../shared/disturbance.ts";
import { driverFor, type Figures } from "../shared/driver.ts";
import { driverTlsFlags, issueCertificate } from "../shared/mutual-tls.ts";
import { settle } from "../shared/settle.ts";
import { supervise } from "../shared/supervise.ts";
import { stepName, type SteadyCase } from "./cases.ts";
import type { Options } from "./options.ts";
import { Relays } from "./relays.ts";
import { UsageMeter } from "./usage-meter.ts";

export const API_SERVERS = 3;
const MIN_QUOTA_BYTES = 8 * 1024 ** 3;
/** Upper estimates for the objects of `driver/resources.go`. A pod's bytes include its share of a node and a lease. */
const BYTES_PER_POD = 7500;
const BYTES_PER_UPDATE = 3500;

/** Estimates the bytes that one member stores if it never reclaims any. */
export function storeBytes({ rate }: SteadyCase, { pods, seconds, warmUpSeconds }: Options): number {
  return steadyStoreBytes(pods, rate * (warmUpSeconds + seconds));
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
  const { rate, roundTripMs } = steadyCase;
  await using cleanUp = new AsyncDisposableStack();
  const scratch = scratchFolder(cleanUp);
  const tls = steadyCase.hasTls === true ? await issueCertificate(scratch) : undefined;
  const relays = roundTripMs === undefined ? undefined : cleanUp.use(new Relays(driverProgram, roundTripMs));
  const layout = {
    size: steadyCase.members,
    quotaBytes: Math.max(MIN_QUOTA_BYTES, 4 * storeBytes(steadyCase, options)),
    ...(tls && { tls }),
    ...(relays && { advertisedPeerPort: (_index: number, peerPort: number) => relays.start(peerPort) }),
  };
  const { members, endpoints, folder } = await startCluster(server, layout, cleanUp);
  const { signal } = cleanUp.adopt(new AbortController(), (controller) => controller.abort());
  const flags = {
    rate,
    "warm-up": `${String(options.warmUpSeconds)}s`,
    "compact-every": `${String(options.compactEverySeconds)}s`,
    // The Go client would otherwise hide a failed read by repeating it.
    attempts: 1,
    folder,
    ...driverTlsFlags(tls),
    ...(relays && { echo: relays.echoAddress }),
  };
  const meter = cleanUp.use(new UsageMeter(members));
  let machine: DisturbanceMeter | undefined;
  let disturbance: Disturbance | undefined;
  const onPhase = ({ measuring }: Figures): void => {
    if (measuring === 1) {
      machine = cleanUp.use(new DisturbanceMeter());
      meter.start();
    }
    if (measuring === 0) {
      meter.stop();
      disturbance = machine?.read();
    }
  };
  const workload = { keys: options.pods, valueBytes: 0, seconds: options.seconds };
  const driver = driverFor(driverProgram, workload, { flags, signal, onPhase });
  await supervise(`fill, ${server.label}`, members, async () => {
    await driver(endpoints.join(","), "steady-fill", API_SERVERS);
    await settle(members);
  });
  const load = await supervise(`steady load, ${server.label}`, members, () =>
    driver(endpoints.join(","), "steady", API_SERVERS),
  );
  yield {
    step: stepName(steadyCase),
    figures: { ...load, ...meter.figures(load) },
    disturbance,
  };
}
