import { rmSync } from "node:fs";
import { Cluster, type ClusterMember } from "../../support/cluster.ts";
import { quotaBytes } from "./disk.ts";
import type { Driver, Figures } from "./driver.ts";
import type { Contender, Options } from "./options.ts";
import { slowSyncWrapper } from "./slow-syncs.ts";
import type { Step } from "./steps.ts";
import type { Sample } from "./summary.ts";

const PROGRESS_EVERY_MS = 30_000;

/** The folders to remove if the run is interrupted. The exit handler of `Cluster` has killed the members by then. */
const folders = new Set<string>();
process.on("exit", () => {
  for (const folder of folders) rmSync(folder, { recursive: true, force: true, maxRetries: 5 });
});

/** Runs the steps on fresh members, and yields each result. The order of the servers is reversed in every second round. */
export async function* runRound(options: Options, driver: Driver, round: number): AsyncGenerator<Sample> {
  const ordered = round % 2 === 1 ? options.contenders : options.contenders.toReversed();
  const alone = ordered.map((contender) => [contender]);
  const onStore = options.steps.filter(({ hasSlowSyncs }) => hasSlowSyncs !== true);
  const slow = options.steps.filter(({ hasSlowSyncs }) => hasSlowSyncs === true);
  const groups = [
    ...(options.isApart ? alone : [ordered]).map((contenders) => ({ contenders, steps: onStore })),
    ...alone.map((contenders) => ({ contenders, steps: slow })),
  ];
  for (const { contenders, steps } of groups.filter((group) => group.steps.length > 0)) {
    await using cleanUp = new AsyncDisposableStack();
    const members = new Map<string, ClusterMember>();
    for (const contender of contenders) {
      members.set(contender.label, await startPaused(contender, options, steps === slow, cleanUp));
    }
    for (const step of steps) {
      for (const [server, member] of members) {
        yield { round, server, step: step.name, figures: await takeTurn(server, member, step, driver) };
      }
    }
  }
}

async function startPaused(
  { binary, flags }: Contender,
  options: Options,
  hasSlowSyncs: boolean,
  cleanUp: AsyncDisposableStack,
): Promise<ClusterMember> {
  const cluster = await Cluster.create({
    binary,
    size: 1,
    flags: [`--quota-backend-bytes=${String(quotaBytes(options))}`, ...flags],
    wrapper: () => (hasSlowSyncs ? slowSyncWrapper(binary.isKvorum) : []),
  });
  folders.add(cluster.folder);
  cleanUp.defer(() => cluster.destroy());
  await cluster.start();
  cluster.member(0).signal("SIGSTOP");
  return cluster.member(0);
}

/** A member runs only during its own turns, so that its background work slows no other server. */
async function takeTurn(server: string, member: ClusterMember, step: Step, driver: Driver): Promise<Figures> {
  const startMs = performance.now();
  const progress = setInterval(() => {
    console.log(`  ${step.name}, ${server}: running for ${((performance.now() - startMs) / 1000).toFixed(0)} s`);
  }, PROGRESS_EVERY_MS);
  // The Go client would wait for a member that has ended. A restart starts the new process before any timer runs.
  const { promise: ended, reject } = Promise.withResolvers<never>();
  const watchdog = setInterval(() => {
    if (!member.isRunning) reject(new Error(`the member ended with ${String(member.exit)}`));
  }, 500);
  member.signal("SIGCONT");
  try {
    return await Promise.race([step.run(member, driver), ended]);
  } catch (error) {
    throw new Error(`"${step.name}" failed on ${server}, whose log ends with:\n${member.lastLog(5)}`, { cause: error });
  } finally {
    clearInterval(progress);
    clearInterval(watchdog);
    member.signal("SIGSTOP");
  }
}
