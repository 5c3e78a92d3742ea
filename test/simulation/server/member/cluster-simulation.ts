import { seededRandom, type Random } from "#/server/lib/base/prng.ts";
import type { InitialMember } from "#/server/member/data-dir/bootstrap/bootstrap.ts";
import type { Node } from "#/server/member/assembly/node.ts";
import type { LogFields } from "#/server/lib/ports/logger.ts";
import type { ConfState, Entry } from "#/server/lib/proto/raft-message.ts";
import { MILD_SETTINGS, randomCircumstances, type Circumstances } from "./circumstances.ts";
import { ConfigurationChecker } from "./configuration-checker.ts";
import { DurabilityChecker } from "./durability-checker.ts";
import { FailedWriteChecker } from "./failed-write-checker.ts";
import { History, Violation } from "./history.ts";
import { LeaseChecker } from "./lease-checker.ts";
import { LinearizabilityChecker } from "./linearizability-checker.ts";
import { MemberListChecker } from "./member-list-checker.ts";
import { MembershipDriver, memberNameFromUrl } from "./membership-driver.ts";
import { checkMembersEqual, getConvergenceStatus } from "./member-checker.ts";
import { MildNemesis } from "./mild-nemesis.ts";
import { Nemesis } from "./nemesis.ts";
import { Observers } from "./observers.ts";
import { checkAppliedOnce } from "./applied-once-checker.ts";
import { SimulatedMember, type MemberWorld, type PlantedFaults } from "./simulated-member.ts";
import { SimulatedNetwork } from "./simulated-network.ts";
import { StandbyDriver } from "./standby-driver.ts";
import { StreamWorkload } from "./stream-workload.ts";
import { VirtualTime } from "./virtual-time.ts";
import { WatchChecker } from "./watch-checker.ts";
import { Workload } from "./workload.ts";

const CLIENTS = 4;
/** The time in which the cluster must fully recover once all faults have been repaired. */
const RECOVERY_MS = 90_000;
/**
 * How long a lease that is not renewed may outlive its TTL. Elections extend leases, and the lessor expires leases only
 * on a tick.
 */
const EXPIRY_SLACK_MS = 20_000;
/** The counters that must stay at zero under mild faults. */
const MOVES = ["moved watch", "moved keepalive"];
/** So must these, except without pre-vote. A short cut can then cause a series of elections, as it does in etcd. */
const FAILURES = ["lost session", "answered no response", "answered timeout"];

export interface SimulationOptions {
  readonly seed: number;
  /** How long the simulation injects faults. */
  readonly lengthMs?: number;
  /** Deliberate bugs to add to the members, in order to test the checkers. */
  readonly planted?: PlantedFaults;
  /** Overrides for the settings that the seed would select. */
  readonly circumstances?: Partial<Circumstances>;
  /** Receives every line that a member logs, and a line for each member start. */
  readonly trace?: (line: string) => void;
}

/** The counters of one run. They show whether the run exercised enough behavior to be useful. */
export interface SimulationStats {
  readonly events: number;
  readonly operations: number;
  /** The number of deliveries to watchers. */
  readonly watched: number;
  readonly faults: number;
  readonly starts: number;
  readonly snapshots: number;
  readonly configurations: number;
  /** The number of applied configurations that were joint. */
  readonly joint: number;
  readonly details: Readonly<Record<string, number>>;
}

/** Returns the settings of a run with a standby. A switchover needs every member, so other faults are rare. */
export function standbyCircumstances(seed: number): Partial<Circumstances> {
  const [members, standbyMembers] = [1 + (seed % 3), seed % 2 === 0 ? 3 : 1];
  return { members, standbyMembers, isMild: false, maxFaultIntervalMs: 30_000 };
}

/**
 * Runs a whole cluster in one process on virtual time, with clients, injected faults and membership changes. The seed
 * determines the entire run.
 */
export class ClusterSimulation {
  readonly #options: SimulationOptions;
  readonly #random: Random;
  readonly #circumstances: Circumstances;
  readonly #time = new VirtualTime();
  readonly #network: SimulatedNetwork;
  readonly #members: SimulatedMember[] = [];
  readonly #history = new History();
  readonly #leases = new LeaseChecker();
  readonly #failedWrites = new FailedWriteChecker();
  readonly #memberLists = new MemberListChecker();
  readonly #watches = new WatchChecker();
  readonly #configurations = new ConfigurationChecker();
  readonly #durability = new DurabilityChecker();
  /** The configuration that each member had at its previous commit. */
  readonly #previousConfStates = new Map<SimulatedMember, ConfState | undefined>();
  readonly #linearizability = new LinearizabilityChecker(this.#history);
  readonly #observers: Observers;
  readonly #workload: Workload;
  readonly #streams: StreamWorkload;
  readonly #details: Record<string, number> = {};
  #violation: unknown;

  constructor(options: SimulationOptions) {
    this.#options = options;
    this.#random = seededRandom(options.seed);
    const circumstances = { ...randomCircumstances(this.#random), ...options.circumstances };
    this.#circumstances = circumstances.isMild ? { ...circumstances, ...MILD_SETTINGS } : circumstances;
    const time = this.#time;
    const random = this.#random;
    const history = this.#history;
    const members = (): readonly SimulatedMember[] => this.#members;
    this.#network = new SimulatedNetwork(time, random);
    this.#observers = new Observers({ time, random, history, watches: this.#watches, leases: this.#leases });
    const linearizability = this.#linearizability;
    const checkers = {
      failedWrites: this.#failedWrites,
      leases: this.#leases,
      lists: this.#memberLists,
      linearizability,
    };
    this.#workload = new Workload({ time, random, history, members, ...checkers });
    const world = {
      time,
      random,
      pickMember: () => this.#workload.randomMember(),
      count: (event: string) => this.#count(event),
      fail: (error: unknown) => void (this.#violation ??= error),
    };
    this.#streams = new StreamWorkload(world, { history, leases: this.#leases, watches: this.#watches });
  }

  /** Runs the simulation to its end, or throws at the first violation. */
  async run(): Promise<SimulationStats> {
    const { members, isMild, preVote, standbyMembers = 0 } = this.#circumstances;
    const urls = Array.from({ length: members }, (_, i) => `http://m${String(i)}:2380`);
    const cluster = urls.map((url) => ({ name: memberNameFromUrl(url), peerUrls: [url] }));
    for (const url of urls) this.#addMachine(url, () => cluster, "new");
    const nemesis = new (isMild ? MildNemesis : Nemesis)({
      ...this.#circumstances,
      time: this.#time,
      random: this.#random,
      network: this.#network,
      members: () => this.#members,
      onPause: (lengthMs) => this.#failedWrites.recordPause(this.#time.nowMs, this.#time.nowMs + lengthMs),
    });
    const driver = new (standbyMembers > 0 ? StandbyDriver : MembershipDriver)({
      standbyMembers,
      network: this.#network,
      time: this.#time,
      random: this.#random,
      members: () => this.#members,
      lists: this.#memberLists,
      addMachine: (url, initialMembers) => {
        this.#addMachine(url, initialMembers, "existing");
      },
    });
    if (isMild) driver.stop();
    this.#workload.start(CLIENTS);
    this.#streams.start();
    await this.#advance(this.#options.lengthMs ?? 30_000, driver);
    nemesis.stop();
    driver.stop();
    this.#workload.stop();
    this.#streams.stop();
    await this.#waitForRecovery(driver);
    this.#checkAll();
    if (driver instanceof StandbyDriver) driver.check(getConvergenceStatus(this.#members).members);
    const stats = this.#collectStats(nemesis, driver);
    const noticed = [...MOVES, ...(preVote ? FAILURES : [])].filter((name) => name in stats.details);
    if (isMild && noticed.length > 0) throw new Violation(`clients noticed mild faults: ${noticed.join(", ")}`);
    return stats;
  }

  #addMachine(peerUrl: string, cluster: () => readonly InitialMember[], clusterState: "new" | "existing"): void {
    const member = new SimulatedMember({
      name: memberNameFromUrl(peerUrl),
      peerUrl,
      world: this.#createWorld(),
      cluster,
      clusterState,
    });
    this.#members.push(member);
    member.start();
  }

  #createWorld(): MemberWorld {
    return {
      time: this.#time,
      random: this.#random,
      network: this.#network,
      circumstances: this.#circumstances,
      planted: this.#options.planted ?? {},
      durability: this.#durability,
      onCommitted: (member, { entries }) => this.#captureViolation(() => this.#onCommitted(member, entries)),
      onLog: (member, message, fields) => {
        this.#onLog(member, message, fields);
      },
      onFatal: (member, error) => {
        this.#violation ??= new Violation(`${member.name} exited unexpectedly: ${String(error)}`, { cause: error });
      },
      onStarted: (member, node) => {
        this.#onStarted(member, node);
      },
    };
  }

  #onStarted(member: SimulatedMember, node: Node): void {
    this.#trace(member, "started");
    this.#captureViolation(() => {
      this.#observers.onStarted(member, node);
    });
  }

  #onCommitted(member: SimulatedMember, entries: readonly Entry[]): void {
    if (!member.node || entries.length === 0) return;
    // A follower may learn of a commit that the leader has made in a configuration that the follower has yet to apply.
    const deciders = this.#members.filter((other) => other === member || other.id === member.node?.leadership.leader);
    const configurations = (): ConfState[] =>
      deciders.flatMap((one) => [one.node?.replica.confState ?? [], this.#previousConfStates.get(one) ?? []].flat());
    this.#durability.check(member.name, entries, configurations);
    this.#previousConfStates.set(member, member.node.replica.confState);
  }

  #count(event: string): void {
    this.#details[event] = (this.#details[event] ?? 0) + 1;
  }

  #onLog(member: SimulatedMember, message: string, fields: LogFields): void {
    this.#trace(member, message, fields);
    if (message.startsWith("applied snapshot")) this.#count("snapshots installed");
    if (message !== "applied a configuration change through raft") return;
    this.#captureViolation(() => {
      this.#configurations.observe(member.name, fields);
    });
  }

  #trace(member: SimulatedMember, message: string, fields: LogFields = {}): void {
    this.#options.trace?.(
      `${this.#time.nowMs.toFixed(0).padStart(7)} ${member.name}: ${message} ${JSON.stringify(fields)}`,
    );
  }

  /**
   * Runs a check and saves its error for later. The check is called from a member's code, where a thrown violation
   * would be mistaken for a failure of the member.
   */
  #captureViolation(check: () => void): void {
    try {
      check();
    } catch (error) {
      this.#violation ??= error;
    }
  }

  async #advance(lengthMs: number, driver: MembershipDriver): Promise<void> {
    await this.#time.run(this.#time.nowMs + lengthMs, () => {
      const failure = this.#violation ?? this.#workload.unexpectedError ?? driver.unexpectedError;
      if (failure !== undefined) throw failure;
      const diverged = this.#members.find(({ node }) => node?.divergence.isFound);
      if (diverged) throw new Violation(`${diverged.name} has found a divergence, although no entry was lost`);
    });
  }

  /**
   * Waits for the cluster to recover after all faults have been repaired. All members must run and apply the same log,
   * and the cluster must accept a write. Then checks that all members have the same data.
   */
  async #waitForRecovery(driver: MembershipDriver): Promise<void> {
    const deadlineMs = this.#time.nowMs + RECOVERY_MS;
    // Leases expire only under a leader, whose quorum may need a member that has no machine yet. Only a running
    // member can name it, and all may still be down.
    for (let waitedMs = 0; waitedMs < EXPIRY_SLACK_MS; waitedMs += 500) {
      driver.provisionMachines();
      await this.#advance(500, driver);
    }
    for (;;) {
      driver.provisionMachines();
      const convergence = getConvergenceStatus(this.#members);
      if (convergence.isSettled) {
        const member = convergence.members[this.#random.below(convergence.members.length)];
        const pendingWrite = member?.node?.isLearner === true ? undefined : member && this.#workload.writeOnce(member);
        await this.#advance(5000, driver);
        if ((await pendingWrite) === true && getConvergenceStatus(this.#members).isSettled) break;
      }
      if (this.#time.nowMs > deadlineMs) throw new Violation(`the cluster does not recover: ${convergence.reason}`);
      await this.#advance(500, driver);
    }
    const comparison = checkMembersEqual(getConvergenceStatus(this.#members).members);
    comparison.catch(() => undefined);
    await this.#advance(3000, driver);
    const timeout = Promise.reject(new Violation("HashKV did not finish within 3 s"));
    await Promise.race([comparison, timeout]);
  }

  #checkAll(): void {
    this.#linearizability.check();
    checkAppliedOnce(this.#history);
    this.#failedWrites.check(this.#history);
    this.#watches.check(this.#history);
    this.#configurations.check();
    this.#leases.checkExpired(this.#history, this.#time.nowMs, EXPIRY_SLACK_MS);
  }

  #collectStats(nemesis: Nemesis | MildNemesis, driver: MembershipDriver): SimulationStats {
    const details = {
      ...this.#details,
      "commit checked": this.#durability.count,
      ...nemesis.counts,
      ...this.#workload.counts,
      ...withKeyPrefix("member ", driver.counts),
    };
    Object.assign(details, withKeyPrefix("answered ", this.#workload.faults), withKeyPrefix("refused ", driver.faults));
    return {
      events: this.#time.eventCount,
      operations: this.#linearizability.count,
      watched: this.#watches.count,
      faults: Object.values(nemesis.counts).reduce((sum, count) => sum + count, 0),
      starts: this.#members.reduce((sum, { starts }) => sum + starts, 0),
      snapshots: this.#details["snapshots installed"] ?? 0,
      configurations: this.#configurations.count,
      joint: this.#configurations.jointCount,
      details,
    };
  }
}

function withKeyPrefix(prefix: string, counts: Readonly<Record<string, number>>): Readonly<Record<string, number>> {
  return Object.fromEntries(Object.entries(counts).map(([name, count]) => [`${prefix}${name}`, count]));
}
