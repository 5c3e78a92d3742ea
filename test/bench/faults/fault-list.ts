import { setTimeout as sleep } from "node:timers/promises";
import type { FaultMachines } from "#/test/support/faults/fault-machines.ts";
import { CLIENTS } from "#/test/support/faults/routed-network.ts";
import type { ClusterMember } from "#/test/support/members/cluster.ts";
import { agreedLeader, transferLeadership } from "#/test/support/members/leadership.ts";
import type { ClientKind } from "./client-kinds.ts";
import type { FaultFigures } from "./figures.ts";
import { monotonicMs } from "./workload.ts";

const RESTARTS = 6;
const TRANSFERS = 10;
const RESETS = 5;
/** The time between the events of a repeated fault, and the time for which a stopped member stays down. */
const INTERVAL_MS = 1000;
const TRANSFER_INTERVAL_MS = 500;
/** A slow disk alternates between these two states. */
const FROZEN_MS = 500;
const THAWED_MS = 50;

/** The cluster at the start of a fault. */
export interface Scene {
  readonly machines: FaultMachines;
  readonly leader: ClusterMember;
  /** The member that fails. */
  readonly victim: ClusterMember;
  readonly others: readonly ClusterMember[];
  /** The duration of a lasting fault. */
  readonly lastingMs: number;
}

/** What a fault has measured itself. */
interface Observed {
  readonly killedMs?: number;
  readonly exitSeconds?: number;
}

export interface Fault {
  readonly name: string;
  readonly title: string;
  readonly victim: "leader" | "follower" | "each";
  /** Causes the fault, and resolves when it is time to repair the machines. */
  readonly inject: (scene: Scene) => Promise<Observed | void>;
  /** The highest figures that meet Kvorum's targets. */
  readonly targets?: Readonly<Partial<Record<ClientKind["name"], FaultFigures>>>;
}

const CUT_TARGETS = { go: { failedCalls: 10, lostLeases: 0, watchSilenceSeconds: 2.5 } };
const VANISH_TARGETS = { gateway: { failedReads: 0, lostLeases: 0, watchSilenceSeconds: 3 } };
const STALL_TARGETS = { go: { failedCalls: 0, watchSilenceSeconds: 2 } };
const SLOW_TARGETS = { go: { slowCalls: 10 } };

export const FAULTS: readonly Fault[] = [
  { name: "restarts", title: "Six graceful restarts", victim: "each", inject: restartEach },
  { name: "transfers", title: "Ten leadership transfers", victim: "each", inject: transferRepeatedly },
  {
    name: "stop",
    title: "The leader stops gracefully with open watches",
    victim: "leader",
    inject: stop,
    targets: { go: { exitSeconds: 1, failedCalls: 0 } },
  },
  {
    name: "kill",
    title: "The leader's process is killed",
    victim: "leader",
    inject: kill,
    targets: { go: { writeGapSeconds: 0.3, failedAfterExit: 0 } },
  },
  {
    name: "vanish",
    title: "The leader's machine vanishes",
    victim: "leader",
    inject: cutFrom(everyone),
    targets: { others: { failedCalls: 0 }, ...VANISH_TARGETS },
  },
  {
    name: "vanish-follower",
    title: "A follower's machine vanishes",
    victim: "follower",
    inject: cutFrom(everyone),
    targets: VANISH_TARGETS,
  },
  {
    name: "cut-leader",
    title: "The leader loses its peers",
    victim: "leader",
    inject: cutFrom(peers),
    targets: CUT_TARGETS,
  },
  {
    name: "cut-follower",
    title: "A follower loses its peers",
    victim: "follower",
    inject: cutFrom(peers),
    targets: CUT_TARGETS,
  },
  {
    name: "cut-link",
    title: "A follower loses only the leader",
    victim: "follower",
    inject: cutFrom(({ leader }) => [leader.name]),
    targets: CUT_TARGETS,
  },
  { name: "resets", title: "A follower's peer connections are reset five times", victim: "follower", inject: reset },
  { name: "stall-leader", title: "The leader's disk stalls", victim: "leader", inject: stall, targets: STALL_TARGETS },
  {
    name: "stall-follower",
    title: "A follower's disk stalls",
    victim: "follower",
    inject: stall,
    targets: STALL_TARGETS,
  },
  { name: "slow-leader", title: "The leader's disk is slow", victim: "leader", inject: slow, targets: SLOW_TARGETS },
  {
    name: "slow-follower",
    title: "A follower's disk is slow",
    victim: "follower",
    inject: slow,
    targets: SLOW_TARGETS,
  },
];

async function restartEach({ victim, others }: Scene): Promise<Observed> {
  const members = [victim, ...others];
  let exitSeconds = 0;
  for (let restart = 0; restart < RESTARTS; restart++) {
    const member = members[restart % members.length]!;
    exitSeconds = Math.max(exitSeconds, await timeStop(member));
    await startAgain(member);
    await agreedLeader(members);
    await sleep(INTERVAL_MS);
  }
  return { exitSeconds };
}

async function transferRepeatedly({ victim, others }: Scene): Promise<void> {
  const members = [victim, ...others];
  for (let transfer = 0; transfer < TRANSFERS; transfer++) {
    const leader = await agreedLeader(members);
    await transferLeadership(leader, members[(members.indexOf(leader) + 1) % members.length]!);
    await sleep(TRANSFER_INTERVAL_MS);
  }
}

async function stop(scene: Scene): Promise<Observed> {
  const exitSeconds = await timeStop(scene.victim);
  await startAfterElection(scene);
  return { exitSeconds };
}

async function kill(scene: Scene): Promise<Observed> {
  await scene.victim.kill();
  const killedMs = monotonicMs();
  await startAfterElection(scene);
  return { killedMs };
}

function cutFrom(hosts: (scene: Scene) => readonly string[]): Fault["inject"] {
  return async (scene) => {
    await scene.machines.network.cut(scene.victim.name, hosts(scene));
    await sleep(scene.lastingMs);
  };
}

function peers({ others }: Scene): readonly string[] {
  return others.map(({ name }) => name);
}

function everyone(scene: Scene): readonly string[] {
  return [...peers(scene), CLIENTS];
}

async function reset({ machines, victim }: Scene): Promise<void> {
  for (let count = 0; count < RESETS; count++) {
    await machines.network.resetConnections(victim.name);
    await sleep(INTERVAL_MS);
  }
}

async function stall({ machines, victim, lastingMs }: Scene): Promise<void> {
  await machines.disk(victim).freeze();
  await sleep(lastingMs);
}

async function slow({ machines, victim, lastingMs }: Scene): Promise<void> {
  const endMs = monotonicMs() + lastingMs;
  while (monotonicMs() < endMs) {
    await machines.disk(victim).freeze();
    await sleep(FROZEN_MS);
    await machines.disk(victim).thaw();
    await sleep(THAWED_MS);
  }
}

/** Stops a member with SIGTERM, and returns the seconds until its exit. */
async function timeStop(member: ClusterMember): Promise<number> {
  const startMs = monotonicMs();
  await member.stop();
  return (monotonicMs() - startMs) / 1000;
}

/** Keeps the victim down until the others have a leader, so that its return does not shorten the election. */
async function startAfterElection({ victim, others }: Scene): Promise<void> {
  await agreedLeader(others);
  await sleep(INTERVAL_MS);
  await startAgain(victim);
}

async function startAgain(member: ClusterMember): Promise<void> {
  member.start();
  await member.ready();
}
