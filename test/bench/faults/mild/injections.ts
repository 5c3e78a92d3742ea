import { setTimeout as sleep } from "node:timers/promises";
import type { CpuQuota } from "#/test/support/faults/cpu-cgroup.ts";
import type { FaultMachines } from "#/test/support/faults/fault-machines.ts";
import type { Direction } from "#/test/support/faults/routed-network.ts";
import { startAll, type ClusterMember } from "#/test/support/members/cluster.ts";
import { monotonicMs } from "../workload.ts";
import { ELECTION_TIMEOUT_MS } from "./workload.ts";

/** The time between two stalls of a slow disk, in which a sync can complete. */
const THAWED_MS = 50;
/** How long the followers' acknowledgments are held back. It ends before TCP sends them again, which takes 200 ms. */
const HELD_ACKNOWLEDGMENTS_MS = 120;
/** The time in which TCP delivers those acknowledgments. */
const RETRANSMISSION_MS = 200;

/** The cluster at the start of a round. */
export interface Scene {
  readonly machines: FaultMachines;
  readonly members: readonly ClusterMember[];
  readonly leader: ClusterMember;
  /** The followers take turns at being the first, so that each round finds streams on it. */
  readonly followers: readonly ClusterMember[];
}

/** Causes a fault for a time, and repairs it. Resolves with an upper bound of its longest cut, pause or stall. */
export type Injection = (scene: Scene, lengthMs: number) => Promise<number>;

/** Selects members. */
export type Victims = (scene: Scene) => readonly ClusterMember[];

export const LEADER: Victims = ({ leader }) => [leader];
export const FOLLOWER: Victims = ({ followers }) => followers.slice(0, 1);
export const FOLLOWERS: Victims = ({ followers }) => followers;
export const ALL: Victims = ({ members }) => members;

/** Drops the packets between the victims and their peers. The clients keep their links. */
export function cut(victims: Victims, peers: Victims = ALL): Injection {
  return (scene, lengthMs) => {
    const { network } = scene.machines;
    const outgoing = directions(victims(scene), peers(scene));
    const incoming = directions(peers(scene), victims(scene));
    return outage(
      () => network.drop([...outgoing, ...incoming]),
      lengthMs,
      () => network.reconnect(),
    );
  };
}

export function pause(victims: Victims): Injection {
  return (scene, lengthMs) => pauseMembers(victims(scene), lengthMs);
}

export function stall(victims: Victims): Injection {
  return (scene, lengthMs) => longest(victims(scene).map((member) => stallDisk(scene, member, lengthMs)));
}

/** Kills the victims, and starts them again. */
export function kill(victims: Victims): Injection {
  return (scene, lengthMs) => {
    const members = victims(scene);
    const begin = async (): Promise<void> => void (await Promise.all(members.map((member) => member.kill())));
    return outage(begin, lengthMs, async () => {
      await startAll(members);
    });
  };
}

/** Stalls each disk again and again, for these numbers of election timeouts in turn. Each starts with another one. */
export function slowDisks(stalls: readonly number[]): Injection {
  return (scene, lengthMs) =>
    onEachMember(scene, lengthMs, async (member, index, count) => {
      const stallMs = stalls[(index + count) % stalls.length]! * ELECTION_TIMEOUT_MS;
      const outageMs = await stallDisk(scene, member, stallMs);
      await sleep(THAWED_MS);
      return outageMs;
    });
}

/** Lets each member run for a part of each period, at a time when the others are paused. */
export function dutyCycle(runningMs: number, periodMs: number): Injection {
  return (scene, lengthMs) => {
    const startMs = monotonicMs();
    return onEachMember(scene, lengthMs, async (member, index, count) => {
      const dueMs = startMs + (count + index / scene.members.length) * periodMs;
      await sleep(Math.max(0, dueMs - monotonicMs()));
      return await pauseMembers([member], periodMs - runningMs);
    });
  };
}

/** Gives each member its own CPU quota. Rejects if the kernel has never stopped one of them. */
export function cpuLimit(quota: CpuQuota): Injection {
  return async ({ machines, members }, lengthMs) => {
    const cgroups = members.map(({ pid }) => {
      const cgroup = machines.createCpuCgroup();
      cgroup.add(pid);
      cgroup.throttle(quota);
      return cgroup;
    });
    await sleep(lengthMs);
    for (const cgroup of cgroups) cgroup.release();
    if (!cgroups.every(({ throttledPeriods }) => throttledPeriods > 0)) throw new Error("a member was never throttled");
    return quota.periodMs;
  };
}

/**
 * Cuts the leader off with a refusing firewall, just after it has committed entries and before the followers learn that.
 * The followers' acknowledgments are held back first, and arrive only when the leader's messages are being dropped.
 */
export const refuseAfterCommit: Injection = ({ machines: { network }, leader, followers }, lengthMs) => {
  const begin = async (): Promise<void> => {
    await network.drop(directions(followers, [leader]));
    await sleep(HELD_ACKNOWLEDGMENTS_MS);
    await network.drop(directions([leader], followers), directions(followers, [leader]));
    await sleep(RETRANSMISSION_MS);
    await network.refuse(
      leader.name,
      followers.map(({ name }) => name),
    );
  };
  return outage(begin, lengthMs, () => network.reconnect());
};

function pauseMembers(members: readonly ClusterMember[], lengthMs: number): Promise<number> {
  const signal = (name: "SIGSTOP" | "SIGCONT") => (): void => {
    for (const member of members) member.signal(name);
  };
  return outage(signal("SIGSTOP"), lengthMs, signal("SIGCONT"));
}

function stallDisk({ machines }: Scene, member: ClusterMember, lengthMs: number): Promise<number> {
  const disk = machines.disk(member);
  return outage(
    () => disk.freeze(),
    lengthMs,
    () => disk.thaw(),
  );
}

/** Returns the time from before `begin` until after `end`. */
async function outage(
  begin: () => Promise<void> | void,
  lengthMs: number,
  end: () => Promise<void> | void,
): Promise<number> {
  const startMs = monotonicMs();
  await begin();
  // `begin` and `end` take effect after about the same delay, so the time of `begin` is part of the length.
  await sleep(Math.max(0, startMs + lengthMs - monotonicMs()));
  await end();
  return monotonicMs() - startMs;
}

/** Repeats an outage on all members at the same time, and returns the longest one. `count` is its number on that member. */
function onEachMember(
  { members }: Scene,
  lengthMs: number,
  run: (member: ClusterMember, index: number, count: number) => Promise<number>,
): Promise<number> {
  const endMs = monotonicMs() + lengthMs;
  return longest(
    members.map(async (member, index) => {
      let longestMs = 0;
      for (let count = 0; monotonicMs() < endMs; count++)
        longestMs = Math.max(longestMs, await run(member, index, count));
      return longestMs;
    }),
  );
}

async function longest(outages: readonly Promise<number>[]): Promise<number> {
  return Math.max(...(await Promise.all(outages)));
}

function directions(senders: readonly ClusterMember[], receivers: readonly ClusterMember[]): readonly Direction[] {
  return senders.flatMap((from) => receivers.filter((to) => to !== from).map((to): Direction => [from.name, to.name]));
}
