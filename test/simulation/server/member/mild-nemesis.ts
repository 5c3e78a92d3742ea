import { faultLengthMs } from "./fault-length.ts";
import type { NemesisOptions } from "./nemesis.ts";
import { ELECTION_TICKS, TICK_MS, type SimulatedMember } from "./simulated-member.ts";

const ELECTION_TIMEOUT_MS = ELECTION_TICKS * TICK_MS;
/** The time in which a cluster gets over a fault, which may have caused an election. */
const RECOVERY_MS = 3500;
/** Under the CPU limit, each member runs for one part of every period. */
const THROTTLE = { periodMs: 400, runMs: 100, periods: 20 };
const SLOW_DISKS_MS = 5000;

/**
 * Injects one fault at a time that etcd rides out: a cut, a pause or a stall that is shorter than an election timeout,
 * slow disks, or a CPU limit.
 */
export class MildNemesis {
  readonly #options: NemesisOptions;
  #isStopped = false;
  readonly counts: Record<string, number> = {};

  constructor(options: NemesisOptions) {
    this.#options = options;
    this.#scheduleFault(0);
  }

  stop(): void {
    this.#isStopped = true;
  }

  #scheduleFault(previousLengthMs: number): void {
    const { time, random } = this.#options;
    time.after(previousLengthMs + RECOVERY_MS + random.below(500), () => {
      if (this.#isStopped) return;
      const faults = Object.entries(this.#faults);
      const [kind, inject] = faults[random.below(faults.length)]!;
      this.counts[kind] = (this.counts[kind] ?? 0) + 1;
      this.#scheduleFault(inject(this.#pickVictims(), faultLengthMs(random, ELECTION_TIMEOUT_MS)));
    });
  }

  /** Picks the leader, one follower, all followers or all members. */
  #pickVictims(): readonly SimulatedMember[] {
    const { random, members } = this.#options;
    const followers = members().filter(({ node }) => node?.leadership.isLeader !== true);
    const leader = members().filter((member) => !followers.includes(member));
    return [leader, followers.slice(0, 1), followers, members()][random.below(4)]!;
  }

  /** Each function injects a fault, and returns its length. */
  readonly #faults: Record<string, (victims: readonly SimulatedMember[], lengthMs: number) => number> = {
    "short cut": (victims, lengthMs) => {
      const { network, members } = this.#options;
      for (const victim of victims)
        for (const other of members()) network.interrupt(victim.peerUrl, other.peerUrl, lengthMs);
      return 2 * lengthMs;
    },
    "short pause": (victims, lengthMs) => {
      for (const { process } of victims) process?.pause(lengthMs);
      return lengthMs;
    },
    "short stall": (victims, lengthMs) => {
      for (const { process } of victims) process?.impairDisk({ lengthMs });
      return lengthMs;
    },
    "slow disks": (_, lengthMs) => {
      // A sync of the simulated WAL consists of three calls.
      const fault = { lengthMs: SLOW_DISKS_MS, maxDelayMs: 1 + Math.floor(lengthMs / 3) };
      for (const { process } of this.#options.members()) process?.impairDisk(fault);
      return SLOW_DISKS_MS;
    },
    "CPU limit": () => {
      const { time, random, members } = this.#options;
      const { periodMs, runMs, periods } = THROTTLE;
      for (const { process } of members()) {
        const phaseMs = random.below(periodMs);
        for (let period = 0; period < periods; period++)
          time.after(phaseMs + period * periodMs, () => process?.pause(periodMs - runMs));
      }
      return (periods + 1) * periodMs;
    },
  };
}
