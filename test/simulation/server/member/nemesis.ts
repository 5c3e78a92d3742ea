import type { Random } from "#/server/lib/base/prng.ts";
import { faultLengthMs } from "./fault-length.ts";
import type { SimulatedMember } from "./simulated-member.ts";
import type { SimulatedNetwork } from "./simulated-network.ts";
import type { DiskFault } from "./simulated-process.ts";
import type { VirtualTime } from "./virtual-time.ts";

const MAX_DOWNTIME_MS = 3000;
const MAX_NETWORK_FAULT_MS = 6000;
/** Long enough for the old leader to step down by itself. */
const HANDOVER_CUT_MS = 3500;
const MAX_CALLS_BEFORE_CRASH = 120;
const MAX_DISK_FAULT_MS = 9000;
const MAX_SLOW_WRITE_MS = 200;
const MAX_PAUSE_MS = 10_000;

export interface NemesisOptions {
  readonly time: VirtualTime;
  readonly random: Random;
  readonly network: SimulatedNetwork;
  readonly members: () => readonly SimulatedMember[];
  readonly maxFaultIntervalMs: number;
  /** The percentage of faults that cut the leader off. */
  readonly handoverPercent: number;
  /** The percentage of the other faults that are process pauses. */
  readonly pausePercent: number;
  /** The percentage of the other faults that are slow or stalled disks. */
  readonly diskFaultPercent: number;
  readonly onPause: (lengthMs: number) => void;
}

/** Injects random faults into the members' environment, and repairs each one after a while. */
export class Nemesis {
  readonly #options: NemesisOptions;
  #isStopped = false;
  readonly counts: Record<string, number> = {};

  constructor(options: NemesisOptions) {
    this.#options = options;
    this.#scheduleNextFault();
    options.time.after(0, () => {
      this.#restartDeadMembers();
    });
  }

  stop(): void {
    this.#isStopped = true;
    this.#options.network.healAll();
    for (const member of this.#options.members()) {
      member.cancelScheduledCrash();
      member.process?.resume();
    }
  }

  #scheduleNextFault(): void {
    const { time, random, maxFaultIntervalMs } = this.#options;
    time.after(random.below(maxFaultIntervalMs), () => {
      if (this.#isStopped) return;
      this.#injectFault();
      this.#scheduleNextFault();
    });
  }

  #injectFault(): void {
    const { random, handoverPercent, pausePercent, diskFaultPercent } = this.#options;
    if (random.below(100) < handoverPercent)
      return this.#withMember("handover", (member) => this.#isolateLeader(member, HANDOVER_CUT_MS), true);
    if (random.below(100) < pausePercent) return this.#pauseProcess();
    if (random.below(100) < diskFaultPercent) return this.#impairDisk();
    const roll = random.below(100);
    if (roll < 18)
      this.#withMember("crash", (member) => member.scheduleCrash(random.below(MAX_CALLS_BEFORE_CRASH), false));
    else if (roll < 36)
      this.#withMember("power cut", (member) => member.scheduleCrash(random.below(MAX_CALLS_BEFORE_CRASH), true));
    else if (roll < 42) this.#withMember("immediate power cut", (member) => member.cutPower());
    else if (roll < 46) this.#cutPowerEverywhere();
    else if (roll < 58) this.#isolateRandomMember();
    else if (roll < 68) this.#cutOneWay();
    else if (roll < 80) this.#degradeNetwork();
    else if (roll < 90) this.#withMember("leader transfer", (member) => this.#transferFrom(member), true);
    else this.#withMember("isolated leader", (member) => this.#isolateLeader(member), true);
  }

  #withMember(kind: string, inject: (member: SimulatedMember) => void, mustBeLeader = false): void {
    const { random, members } = this.#options;
    const running = members().filter(
      ({ isAlive, node }) => isAlive && (!mustBeLeader || node?.leadership.isLeader === true),
    );
    const member = running[random.below(running.length)];
    if (!member) return;
    this.#count(kind);
    inject(member);
  }

  #cutPowerEverywhere(): void {
    this.#count("power cut everywhere");
    for (const member of this.#options.members()) if (member.isAlive) member.cutPower();
  }

  #isolateRandomMember(): void {
    this.#withMember("partition", (member) => this.#isolateMember(member));
  }

  /** Half of the isolated leaders are also asked to transfer their leadership, which delays their quorum check. */
  #isolateLeader(member: SimulatedMember, lengthMs?: number): void {
    const { time, random } = this.#options;
    this.#isolateMember(member, lengthMs);
    if (random.below(2) === 0) time.after(random.below(2000), () => this.#transferFrom(member));
  }

  /** Cuts a member's links. Without a length, each link may return at its own time. */
  #isolateMember(member: SimulatedMember, givenMs?: number): void {
    const { members, network, random } = this.#options;
    const isRefusing = random.below(2) === 0;
    if (isRefusing) this.#count("refusing firewall");
    const lengthMs = givenMs ?? (random.below(2) === 0 ? faultLengthMs(random, MAX_NETWORK_FAULT_MS) : undefined);
    for (const other of members()) {
      if (other === member) continue;
      if (isRefusing) network.refuse(other.peerUrl, member.peerUrl);
      this.#cutLinkTemporarily(member, other, lengthMs);
      this.#cutLinkTemporarily(other, member, lengthMs);
    }
  }

  #cutOneWay(): void {
    const { random, members } = this.#options;
    const allMembers = members();
    const from = allMembers[random.below(allMembers.length)];
    const to = allMembers[random.below(allMembers.length)];
    if (!from || !to || from === to) return;
    this.#count("one-way cut");
    this.#cutLinkTemporarily(from, to);
  }

  #cutLinkTemporarily(from: SimulatedMember, to: SimulatedMember, lengthMs?: number): void {
    const { time, random, network } = this.#options;
    network.setLink(from.peerUrl, to.peerUrl, false);
    time.after(lengthMs ?? faultLengthMs(random, MAX_NETWORK_FAULT_MS), () =>
      network.setLink(from.peerUrl, to.peerUrl, true),
    );
  }

  #degradeNetwork(): void {
    const { random, network, time } = this.#options;
    this.#count("bad network");
    Object.assign(network.conditions, {
      dropped: random.below(200),
      late: random.below(300),
      latestMs: 1 + random.below(800),
    });
    time.after(random.below(MAX_NETWORK_FAULT_MS), () => {
      Object.assign(network.conditions, { dropped: 0, late: 0, latestMs: 0 });
    });
  }

  /** Pauses the leader, all followers or any process, while time continues. */
  #pauseProcess(): void {
    const { random, members } = this.#options;
    const lengthMs = faultLengthMs(random, MAX_PAUSE_MS);
    this.#options.onPause(lengthMs);
    const roll = random.below(5);
    if (roll > 0) return this.#withMember("process pause", ({ process }) => process?.pause(lengthMs), roll <= 2);
    this.#count("pause of all followers");
    for (const { node, process } of members()) if (node?.leadership.isLeader === false) process?.pause(lengthMs);
  }

  /** Slows or stalls a disk. Half of the faults target the leader, and one in three ends with a power cut. */
  #impairDisk(): void {
    const { random, time } = this.#options;
    const lengthMs = faultLengthMs(random, MAX_DISK_FAULT_MS);
    const [kind, fault] = [
      ["slow disk", { lengthMs, maxDelayMs: 1 + random.below(MAX_SLOW_WRITE_MS) }],
      ["stalled disk", { lengthMs }],
      ["stalled store", { lengthMs, sparesWal: true }],
      ["stalled WAL", { lengthMs, sparesStore: true }],
    ][random.below(4)] as [string, DiskFault];
    const inject = (member: SimulatedMember): void => {
      member.process?.impairDisk(fault);
      if (random.below(3) > 0) return;
      time.after(random.below(lengthMs + 1), () => {
        if (!this.#isStopped && member.isAlive) member.cutPower();
      });
    };
    this.#withMember(kind, inject, random.below(2) === 0);
  }

  #transferFrom({ node, process }: SimulatedMember): void {
    const { random, members } = this.#options;
    const ids = members().flatMap(({ id }) => (id === undefined ? [] : [id]));
    const target = ids[random.below(ids.length)];
    process?.run(() => {
      if (target !== undefined) node?.transferLeader(target).catch(() => undefined);
    });
  }

  /** Restarts dead members after a random delay, as a process supervisor would. */
  #restartDeadMembers(): void {
    const { time, random, members } = this.#options;
    for (const member of members()) {
      if (member.isAlive || member.isRemoved) continue;
      const delayMs = this.#isStopped ? 0 : random.below(MAX_DOWNTIME_MS);
      time.after(delayMs, () => {
        member.start();
      });
    }
    time.after(this.#isStopped ? 200 : MAX_DOWNTIME_MS / 2, () => {
      this.#restartDeadMembers();
    });
  }

  #count(kind: string): void {
    this.counts[kind] = (this.counts[kind] ?? 0) + 1;
  }
}
