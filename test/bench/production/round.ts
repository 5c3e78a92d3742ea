import type { ClientTls } from "#/test/support/clients/etcd-client.ts";
import type { ClusterMember } from "#/test/support/members/cluster.ts";
import { scratchFolder, startCluster, type Contender } from "../shared/contender.ts";
import { quotaBytes } from "../shared/disk.ts";
import { DisturbanceMeter } from "../shared/disturbance-meter.ts";
import { driverFor } from "../shared/driver.ts";
import { withDiskReads } from "../shared/measurements.ts";
import { driverTlsFlags, issueCertificate } from "../shared/mutual-tls.ts";
import { interleave } from "../shared/interleave.ts";
import type { Options } from "./options.ts";
import { slowSyncWrapper } from "./slow-syncs.ts";
import type { Step } from "./steps.ts";
import type { Sample } from "../shared/summary.ts";
import { supervise } from "../shared/supervise.ts";

/**
 * How long a server runs a load before the next server continues. The speed of a shared host changes within seconds, so
 * longer time slices would give the servers different speeds. Shorter ones would mostly measure the load's ramp-up.
 */
export const SLICE_MS = 500;

/** The steps of a round that share a store. Each changes the store for the next, so a repeat begins with the first. */
export interface RoundPart {
  readonly name: string;
  readonly hasSlowSyncs: boolean;
  readonly steps: readonly Step[];
}

/** Divides the steps by the store that they run on. */
export function roundParts(steps: readonly Step[]): readonly RoundPart[] {
  return Array.from(
    Map.groupBy(steps, (step) => step.hasSlowSyncs === true),
    ([hasSlowSyncs, partSteps]) => ({
      name: hasSlowSyncs ? "with slow syncs" : "on the filled store",
      hasSlowSyncs,
      steps: partSteps,
    }),
  );
}

/** Runs a part on fresh members, and yields each result. The order of the servers is reversed in every second round. */
export async function* runRoundPart(
  { steps, hasSlowSyncs }: RoundPart,
  options: Options,
  driverProgram: string,
  round: number,
): AsyncGenerator<Sample> {
  const ordered = round % 2 === 1 ? options.contenders : options.contenders.toReversed();
  const groups = options.isApart ? ordered.map((contender) => [contender]) : [ordered];
  for (const contenders of groups) {
    await using cleanUp = new AsyncDisposableStack();
    const tls = options.hasTls ? await issueCertificate(scratchFolder(cleanUp)) : undefined;
    const members = new Map<string, ClusterMember>();
    for (const contender of contenders) {
      members.set(contender.label, await startPaused(contender, options, { hasSlowSyncs, tls }, cleanUp));
    }
    for (const step of steps) {
      yield* await interleave(
        Array.from(members, ([server, member]) => async (yieldSlice) => ({
          round,
          ...(await runStep({ server, member, step, driverProgram, tls, yieldSlice }, options)),
        })),
      );
    }
  }
}

async function startPaused(
  contender: Contender,
  options: Options,
  { hasSlowSyncs, tls }: { readonly hasSlowSyncs: boolean; readonly tls: ClientTls | undefined },
  cleanUp: AsyncDisposableStack,
): Promise<ClusterMember> {
  const wrapper = hasSlowSyncs ? slowSyncWrapper(contender.binary.isKvorum) : [];
  const layout = { size: 1, quotaBytes: quotaBytes(options), wrapper, ...(tls && { tls }) };
  const cluster = await startCluster(contender, layout, cleanUp);
  cluster.member(0).signal("SIGSTOP");
  return cluster.member(0);
}

interface StepRun {
  readonly server: string;
  readonly member: ClusterMember;
  readonly step: Step;
  readonly driverProgram: string;
  readonly tls: ClientTls | undefined;
  readonly yieldSlice: () => Promise<void>;
}

/** Resumes the member only for its own time slices, so that its background work does not slow down the other servers. */
async function runStep(
  { server, member, step, driverProgram, tls, yieldSlice }: StepRun,
  options: Options,
): Promise<Omit<Sample, "round">> {
  using machine = new DisturbanceMeter();
  const pause = async (): Promise<void> => {
    member.signal("SIGSTOP");
    await machine.suspendProbe(yieldSlice());
    member.signal("SIGCONT");
  };
  const driver = driverFor(driverProgram, options, {
    flags: driverTlsFlags(tls),
    ...(!options.isApart && { slices: { lengthMs: SLICE_MS, pause } }),
  });
  member.signal("SIGCONT");
  try {
    const figures = await supervise(`${step.name}, ${server}`, [member], () => withDiskReads(step.run)(member, driver));
    return { server, step: step.name, figures, disturbance: machine.read() };
  } finally {
    member.signal("SIGSTOP");
  }
}
