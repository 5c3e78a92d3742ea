import type { ClusterMember } from "../../support/members/cluster.ts";
import { startCluster, type Contender } from "../shared/contender.ts";
import { quotaBytes } from "../shared/disk.ts";
import type { Driver, Figures } from "../shared/driver.ts";
import type { Options } from "./options.ts";
import { slowSyncWrapper } from "./slow-syncs.ts";
import type { Step } from "./steps.ts";
import type { Sample } from "../shared/summary.ts";
import { supervise } from "../shared/supervise.ts";

/** Runs the steps on fresh members, and yields each result. The order of the servers is reversed in every second round. */
export async function* runRound(options: Options, driver: Driver, round: number): AsyncGenerator<Sample> {
  const ordered = round % 2 === 1 ? options.contenders : options.contenders.toReversed();
  const singleServerGroups = ordered.map((contender) => [contender]);
  const regularSteps = options.steps.filter(({ hasSlowSyncs }) => hasSlowSyncs !== true);
  const slowSyncSteps = options.steps.filter(({ hasSlowSyncs }) => hasSlowSyncs === true);
  const groups = [
    ...(options.isApart ? singleServerGroups : [ordered]).map((contenders) => ({ contenders, steps: regularSteps })),
    ...singleServerGroups.map((contenders) => ({ contenders, steps: slowSyncSteps })),
  ];
  for (const { contenders, steps } of groups.filter((group) => group.steps.length > 0)) {
    await using cleanUp = new AsyncDisposableStack();
    const members = new Map<string, ClusterMember>();
    for (const contender of contenders) {
      members.set(contender.label, await startPaused(contender, options, steps === slowSyncSteps, cleanUp));
    }
    for (const step of steps) {
      for (const [server, member] of members) {
        yield { round, server, step: step.name, figures: await resumeAndRunStep(server, member, step, driver) };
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
