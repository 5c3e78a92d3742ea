import type { ClusterMember } from "../../support/members/cluster.ts";
import { startCluster, type Contender } from "../shared/contender.ts";
import { quotaBytes } from "../shared/disk.ts";
import { DisturbanceMeter } from "../shared/disturbance-meter.ts";
import type { Driver, Figures } from "../shared/driver.ts";
import type { Options } from "./options.ts";
import { slowSyncWrapper } from "./slow-syncs.ts";
import type { Step } from "./steps.ts";
import type { Sample } from "../shared/summary.ts";
import { supervise } from "../shared/supervise.ts";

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
  driver: Driver,
  round: number,
): AsyncGenerator<Sample> {
  const ordered = round % 2 === 1 ? options.contenders : options.contenders.toReversed();
  const groups = options.isApart || hasSlowSyncs ? ordered.map((contender) => [contender]) : [ordered];
  for (const contenders of groups) {
    await using cleanUp = new AsyncDisposableStack();
    const members = new Map<string, ClusterMember>();
    for (const contender of contenders) {
      members.set(contender.label, await startPaused(contender, options, hasSlowSyncs, cleanUp));
    }
    for (const step of steps) {
      for (const [server, member] of members) {
        using machine = new DisturbanceMeter();
        const figures = await resumeAndRunStep(server, member, step, driver);
        yield { round, server, step: step.name, figures, disturbance: machine.read() };
      }
    }
  }
}

async function startPaused(
  contender: Contender,
  options: Options,
  hasSlowSyncs: boolean,
  cleanUp: AsyncDisposableStack,
): Promise<ClusterMember> {
  const wrapper = hasSlowSyncs ? slowSyncWrapper(contender.binary.isKvorum) : [];
  const cluster = await startCluster(contender, { size: 1, quotaBytes: quotaBytes(options), wrapper }, cleanUp);
  cluster.member(0).signal("SIGSTOP");
  return cluster.member(0);
}

/**
 * Resumes the member only for the duration of one step, so that its background work does not slow down the other
 * servers.
 */
async function resumeAndRunStep(server: string, member: ClusterMember, step: Step, driver: Driver): Promise<Figures> {
  member.signal("SIGCONT");
  try {
    return await supervise(`${step.name}, ${server}`, [member], () => step.run(member, driver));
  } finally {
    member.signal("SIGSTOP");
  }
}
