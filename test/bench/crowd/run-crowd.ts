import { setTimeout as sleep } from "node:timers/promises";
import { must } from "#/server/lib/base/assert.ts";
import type { ClusterMember } from "#/test/support/members/cluster.ts";
import { agreedLeader } from "#/test/support/members/leadership.ts";
import type { StepResult } from "../shared/comparison.ts";
import { CpuMeter } from "../shared/cpu-meter.ts";
import type { DriverSession } from "../shared/driver-session.ts";
import type { Figures } from "../shared/driver.ts";
import { anonymousMib } from "../shared/peak-memory.ts";
import { median } from "../shared/summary.ts";
import { supervise } from "../shared/supervise.ts";
import { PHASE_SECONDS, SHARED_RATE, type Sizes } from "./sizes.ts";
import { besideBystander, endpoints, type Testbed } from "./testbed.ts";

const BYSTANDER_RATE = 20;
/** The small run only measures costs, so it needs no time for a lease to expire. It covers two renewals of each lease. */
const SMALL_RUN_SECONDS = 7;

/** A cluster with its clients. */
interface Scene extends Testbed {
  readonly agents: DriverSession;
  readonly bystander: DriverSession;
}

/** Measures a small run, and then takes the whole crowd through its phases on the same cluster. */
export async function* runCrowd(testbed: Testbed, sizes: Sizes): AsyncGenerator<StepResult> {
  const { members, leader, follower, otherFollower, startDriver } = testbed;
  const bystander = startDriver("bystander", members, { rate: BYSTANDER_RATE });
  const sceneWith = (clients: number): Scene => ({
    ...testbed,
    bystander,
    agents: startDriver("crowd", members, { clients, rate: SHARED_RATE }),
  });
  const small = await supervise("small run", members, () => runSmall(sceneWith(sizes.fewAgents)));
  const scene = sceneWith(sizes.agents);
  const phase = async (step: string, task: () => Promise<Figures>, stable = members): Promise<StepResult> => ({
    step,
    figures: await supervise(step, stable, () => besideBystander(bystander, task)),
  });

  yield await phase("connect", () => lastingPhase(scene, () => scene.agents.run("connect")));
  const steady = await phase("steady", () => measureCosts(scene, PHASE_SECONDS));
  yield { ...steady, figures: { ...steady.figures, ...growth(small, steady.figures, sizes) } };
  yield await phase("lose a follower", () => lose(scene, follower), [leader, otherFollower]);
  const current = await agreedLeader(members);
  yield await phase("lose the leader", () => lose(scene, current), without(members, current));
  // The order does not depend on who leads by now, so that every run moves as many agents.
  yield await phase("rolling restart", () => restartEach(scene, [follower, otherFollower, leader]), []);
  yield await phase("vanish", () => scene.agents.run("vanish"));
}

/** Has no bystander, because its calls would cost as much as the agents', and so hide how their cost grows. */
async function runSmall(scene: Scene): Promise<Figures> {
  await using agents = scene.agents;
  await agents.run("connect");
  await agents.run("end-phase");
  const figures = await measureCosts(scene, SMALL_RUN_SECONDS);
  await agents.run("leave");
  return figures;
}

async function measureCosts({ members, agents }: Scene, seconds: number): Promise<Figures> {
  const [cpu, driverCpu] = [new CpuMeter(members), new CpuMeter([agents])];
  const memorySamples: number[] = [];
  while (memorySamples.length < seconds) {
    await sleep(1000);
    memorySamples.push(members.reduce((sum, { pid }) => sum + anonymousMib(pid), 0));
  }
  const { operations = Number.NaN, ...figures } = await agents.run("end-phase");
  return {
    ...figures,
    ...cpu.perOperation(operations),
    clusterCpuPercent: cpu.percent(),
    driverCpuPercent: driverCpu.percent(),
    clusterMib: median(memorySamples),
  };
}

/** Compares the crowd with the small run. The difference in memory leaves out what a member needs without any agent. */
function growth(small: Figures, large: Figures, { agents, fewAgents }: Sizes): Figures {
  return {
    smallCpuPercent: must(small["clusterCpuPercent"]),
    cpuGrowth: must(large["clusterCpuPercent"]) / must(small["clusterCpuPercent"]),
    agentKib: ((must(large["clusterMib"]) - must(small["clusterMib"])) * 1024) / (agents - fewAgents),
  };
}

/** Runs a task, lets the phase last long enough for a lease to expire, and adds the agents' counters. */
async function lastingPhase({ agents }: Scene, task: () => Promise<Figures>): Promise<Figures> {
  const [figures] = await Promise.all([task(), sleep(PHASE_SECONDS * 1000)]);
  return { ...figures, ...(await agents.run("end-phase")) };
}

function lose(scene: Scene, member: ClusterMember): Promise<Figures> {
  return lastingPhase(scene, () => interrupt(scene, member, () => member.kill()));
}

function restartEach(scene: Scene, order: readonly ClusterMember[]): Promise<Figures> {
  return lastingPhase(scene, async () => {
    const worst: Record<string, number> = {};
    for (const member of order) {
      const startMs = performance.now();
      let exitSeconds = Number.NaN;
      const figures = await interrupt(scene, member, async () => {
        await member.stop();
        exitSeconds = (performance.now() - startMs) / 1000;
      });
      for (const [figure, value] of Object.entries({ ...figures, exitSeconds }))
        worst[figure] = Math.max(worst[figure] ?? 0, value);
    }
    return worst;
  });
}

/** Takes a member down, times the agents' recovery from its exit on, and then brings it back. */
async function interrupt(
  { members, agents }: Scene,
  member: ClusterMember,
  takeDown: () => Promise<void>,
): Promise<Figures> {
  await agents.run(`route ${endpoints(without(members, member))}`);
  await takeDown();
  const figures = await agents.run("recover");
  member.start();
  await member.ready();
  await agreedLeader(members);
  await agents.run(`route ${endpoints(members)}`);
  return figures;
}

function without(members: readonly ClusterMember[], member: ClusterMember): readonly ClusterMember[] {
  return members.filter((each) => each !== member);
}
