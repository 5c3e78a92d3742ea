import { assert, must } from "#/server/lib/base/assert.ts";
import { NO_NODE } from "#/server/lib/base/ids.ts";
import type { Index, NodeId } from "#/server/lib/base/ids.ts";
import { seededRandom } from "#/server/lib/base/prng.ts";
import type { Random } from "#/server/lib/base/prng.ts";
import { EntryType, MessageType } from "#/server/lib/proto/raft-message.ts";
import type { ConfState, Message, Snapshot } from "#/server/lib/proto/raft-message.ts";
import { CommitChecker } from "./commit-checker.ts";
import { ProposalChecker } from "./proposal-checker.ts";
import { RaftChecker } from "./raft-checker.ts";
import { randomConfChange } from "./random-conf-change.ts";
import { randomOptions } from "./random-options.ts";
import { SimulatedMember } from "./simulated-member.ts";
import type { MemberOptions } from "./simulated-member.ts";

const IDS: readonly NodeId[] = [1n, 2n, 3n, 4n, 5n];
const MAX_MESSAGES = 200;
const HEALING_ROUNDS = 2000;
const FIRST_INDEX = 5;

/** The counters of one run. They show that the run was not idle. */
export interface SimulationStats {
  readonly elections: number;
  readonly committed: Index;
  readonly confChanges: number;
  readonly crashes: number;
  readonly reads: number;
  readonly earlyCommits: number;
  readonly unsyncedApplies: number;
  readonly goneLeaders: number;
  readonly boundProposals: number;
  readonly snapshots: number;
}

type Counter = "confChanges" | "crashes" | "reads" | "unsyncedApplies" | "goneLeaders" | "snapshots";

/** Simulates Raft members, the network between them and random faults. One seed determines the entire run. */
export class SimulatedCluster {
  readonly #random: Random;
  readonly #checker = new RaftChecker();
  readonly #commitChecker = new CommitChecker(FIRST_INDEX, mayCommitEarly);
  readonly #proposalChecker = new ProposalChecker();
  readonly #members: readonly SimulatedMember[];
  readonly #mustRecover: boolean;
  /** The steps per thousand that propose a membership change. Frequent changes leave little time for early commits. */
  readonly #confChangeRolls: number;
  readonly #confChangeOptions: Parameters<typeof randomConfChange>[1];
  #messages: Message[] = [];
  #cutLinks = new Set<string>();
  /** The member whose disk writes ten times more slowly than the others. */
  #slowDisk: SimulatedMember | undefined;
  #isHealthy = false;
  #proposals = 0;
  /** The minimum index that each read must see, keyed by the number in the read's context. */
  readonly #reads = new Map<number, Index>();
  #stats = { confChanges: 0, crashes: 0, reads: 0, unsyncedApplies: 0, goneLeaders: 0, snapshots: 0 };

  constructor(seed: number) {
    this.#random = seededRandom(seed);
    this.#confChangeOptions = {
      ids: IDS,
      mode: this.#random.below(3) === 0 ? "rough" : "gentle",
      random: this.#random,
    };
    this.#confChangeRolls = this.#pick([1, 8, 8]);
    const options = { ...randomOptions(this.#random), ...this.#randomPeerOptions() };
    this.#mustRecover = this.#confChangeOptions.mode === "gentle" && (options.checkQuorum || options.preVote);
    const world = {
      checker: this.#checker,
      commitChecker: this.#commitChecker,
      proposalChecker: this.#proposalChecker,
      random: this.#random,
      onUnsyncedApply: () => this.#count("unsyncedApplies"),
      send: (message: Message) => this.#send(message),
      onReadState: (context: Uint8Array, index: Index) => this.#checkReadState(context, index),
    };
    const withEarlyCommit = new Set(IDS.filter(() => this.#random.below(5) > 0));
    const earlyCommit = {
      isAcceptedBy: (id: NodeId) => withEarlyCommit.has(id),
      isAllowedFor: mayCommitEarly,
    };
    const optionsOf = (id: NodeId): MemberOptions => (withEarlyCommit.has(id) ? { ...options, earlyCommit } : options);
    this.#members = IDS.map(
      (id) => new SimulatedMember(id, optionsOf(id), world, id <= 3n ? initialSnapshot : undefined),
    );
  }

  /** Runs with faults, then without any, and checks that the cluster recovers. */
  run(steps: number): SimulationStats {
    for (let i = 0; i < steps; i++) this.#step();
    this.#heal();
    const { elections, maxCommitted: committed } = this.#checker;
    const { earlyCommits } = this.#commitChecker;
    return { ...this.#stats, elections, committed, earlyCommits, boundProposals: this.#proposalChecker.appended };
  }

  /** In some runs, one member lacks joint consensus until the cluster heals. In some, lagging followers are throttled. */
  #randomPeerOptions(): Pick<MemberOptions, "cannotApply" | "isCatchingUp"> {
    const etcd = this.#random.below(5) === 0 ? this.#pick(IDS) : undefined;
    const maxLag = this.#pick([3, Infinity]);
    return {
      cannotApply: (id, { type }) => id === etcd && type === EntryType.ConfChangeV2 && !this.#isHealthy,
      isCatchingUp: (_id, next) => next + maxLag < this.#checker.maxCommitted,
    };
  }

  #step(): void {
    const member = this.#pick(this.#members);
    const roll = this.#random.below(1000);
    if (!member.isRunning) {
      if (roll < 100) member.restart();
    } else if (roll < 100) member.tick();
    else if (roll < 450) this.#deliver();
    else if (roll < 650) member.processReady(() => this.#random.below(1000) === 0 && this.#count("crashes"));
    else if (roll < 780) this.#write(member);
    else if (roll < 860) member.processApply();
    else if (roll < 960) member.processInbox();
    else if (roll < 980) this.#propose(member);
    else if (roll < 980 + this.#confChangeRolls) this.#proposeConfChange(member);
    else if (roll < 994) this.#read(member);
    else if (this.#random.below(12) < 5) this.#injectFault(member, this.#random.below(125));
    member.check();
  }

  #write(member: SimulatedMember): void {
    if (member !== this.#slowDisk || this.#random.below(10) === 0) member.processAppend();
  }

  #injectFault(member: SimulatedMember, roll: number): void {
    if (roll < 20) {
      member.crash();
      this.#count("crashes");
    } else if (roll < 35) this.#partition();
    else if (roll < 60) this.#cutLinks.clear();
    else if (roll < 75) member.compact(this.#random.below(4));
    else if (roll < 85) member.node.transferLeader(this.#pick(IDS));
    else if (roll < 90) member.node.campaign();
    else if (roll < 95) member.node.reportUnreachable(this.#pick(IDS));
    else if (roll < 100) member.node.forgetLeader();
    else if (roll < 110) this.#refuseConnections(member.node.basicStatus().leader);
    else if (roll < 118) this.#slowDisk = this.#random.below(2) === 0 ? member : undefined;
    else if (roll < 122) member.node.resumeAfterPause();
    else member.node.sendHeartbeat(this.#pick(IDS));
  }

  /** Most followers forget this leader, and some of them campaign at once. The leader keeps running, unheard. */
  #refuseConnections(leader: NodeId): void {
    if (leader === NO_NODE) return;
    for (const member of this.#members) {
      if (!member.isRunning) continue;
      if (this.#random.below(4) > 0 && member.onPeerGone(leader)) this.#count("goneLeaders");
      // A follower that has not noticed may reach its election timeout at the same moment.
      if (this.#random.below(2) === 0) member.node.campaign();
    }
    for (const id of IDS) this.#cutLinks.add(`${leader}-${id}`);
  }

  /** Delivers a random message in flight. Messages can be delayed, reordered, duplicated or lost. */
  #deliver(): void {
    if (this.#messages.length === 0) return;
    const position = this.#isHealthy ? 0 : this.#random.below(this.#messages.length);
    const message = this.#messages[position]!;
    // A snapshot transfer is slow, and often outlasts its sender's leadership.
    if (message.type === MessageType.Snap && !this.#isHealthy && this.#random.below(100) > 0) return;
    const roll = this.#isHealthy ? 99 : this.#random.below(100);
    if (roll >= 5) this.#messages.splice(position, 1);
    const isLost = (roll >= 5 && roll < 15) || this.#cutLinks.has(`${message.from}-${message.to}`);
    const target = this.#members.find(({ id }) => id === message.to);
    const isDelivered = !isLost && target?.isRunning === true;
    if (isDelivered) target.receive(message);
    if (message.type === MessageType.Snap) this.#reportSnapshot(message, isDelivered);
  }

  #reportSnapshot({ from, to }: Message, isDelivered: boolean): void {
    this.#count("snapshots");
    const sender = this.#members.find(({ id }) => id === from);
    if (sender?.isRunning) sender.node.reportSnapshot(to, isDelivered);
  }

  #send(message: Message): void {
    if (this.#messages.length >= MAX_MESSAGES) {
      const position = this.#random.below(MAX_MESSAGES);
      // Never drop a snapshot silently, because its sender would wait forever.
      if (this.#messages[position]!.type !== MessageType.Snap) this.#messages.splice(position, 1);
    }
    this.#messages.push(message);
  }

  #partition(): void {
    const side = new Set(IDS.filter(() => this.#random.below(2) === 0));
    const isOneWay = this.#random.below(4) === 0;
    for (const from of IDS) {
      for (const to of IDS) {
        if (side.has(from) && !side.has(to)) this.#cutLinks.add(`${from}-${to}`).add(isOneWay ? "" : `${to}-${from}`);
      }
    }
  }

  #propose(member: SimulatedMember): boolean {
    const count = 1 + this.#random.below(3);
    const data = Array.from({ length: count }, () => Uint8Array.of(++this.#proposals & 255, this.#proposals >> 8));
    const isBoundToTerm = this.#random.below(2) === 0;
    if (isBoundToTerm) for (const payload of data) this.#proposalChecker.bind(payload, member.node.basicStatus().term);
    return member.node.propose(data, { isBoundToTerm }) === "accepted";
  }

  #proposeConfChange(member: SimulatedMember): void {
    const { role, configuration } = member.node.status();
    const change = role === "leader" ? randomConfChange(configuration, this.#confChangeOptions) : undefined;
    if (change !== undefined && member.node.proposeConfChange(change) === "accepted") this.#count("confChanges");
  }

  #read(member: SimulatedMember): void {
    const key = this.#reads.size + 1;
    this.#reads.set(key, this.#checker.maxCommitted);
    member.node.readIndex(new Uint8Array(new Uint32Array([key]).buffer));
  }

  #checkReadState(context: Uint8Array, index: Index): void {
    const minIndex = must(this.#reads.get(new DataView(context.buffer, context.byteOffset).getUint32(0, true)));
    assert(index >= minIndex, `linearizable reads: index ${index} although ${minIndex} was committed before`);
    assert(
      index <= Math.max(FIRST_INDEX, this.#checker.maxCommitted),
      `a read waits for index ${index}, which may never commit`,
    );
    this.#count("reads");
  }

  /**
   * Stops injecting faults, restarts all members and repairs the network. Members that have left the configuration are
   * stopped, as an administrator would stop them.
   *
   * The cluster must then recover, with a leader that accepts proposals and the same applied index on all members. This
   * is required only under two conditions. First, each configuration change must have kept a majority of the previous
   * voters (the "gentle" mode). Second, members must report their term to a stale leader, which they do if pre-vote or
   * the quorum check is enabled.
   */
  #heal(): void {
    this.#isHealthy = true;
    this.#cutLinks.clear();
    for (const member of this.#members) if (!member.isRunning) member.restart();
    for (let round = 0; round < HEALING_ROUNDS; round++) {
      for (const member of this.#members) this.#settle(member);
      for (let i = this.#messages.length; i > 0; i--) this.#deliver();
      if (round % 10 === 0 && this.#hasRecovered()) return;
    }
    assert(!this.#mustRecover, "a healthy cluster must recover");
  }

  #settle(member: SimulatedMember): void {
    if (!member.isRunning) return;
    member.tick();
    while (member.isBusy) {
      member.processReady(() => false);
      member.processAppend();
      member.processApply();
      member.processInbox();
      member.check();
    }
  }

  #hasRecovered(): boolean {
    const mostAdvanced = this.#members.toSorted((a, b) => b.applied - a.applied)[0]!;
    const { votersOutgoing } = mostAdvanced.confState;
    const ids = memberIds(mostAdvanced.confState);
    const members = this.#members.filter(({ id }) => ids.has(id));
    // A removed member must keep running as long as it is in the configuration of any remaining member.
    const needed = new Set([...ids, ...members.flatMap(({ confState }) => [...memberIds(confState)])]);
    for (const member of this.#members) {
      if (needed.has(member.id) && !member.isRunning) member.restart();
      if (!needed.has(member.id) && member.isRunning) member.crash();
    }
    const leader = members.find(({ node }) => node.basicStatus().role === "leader");
    if (leader === undefined) return false;
    // Raft does not leave an explicit joint configuration automatically, so the application has to propose that.
    if (votersOutgoing.length > 0) {
      this.#proposeConfChange(leader);
      return false;
    }
    const isCaughtUp = members.every(({ applied }) => applied === leader.applied);
    return !this.#propose(leader) ? false : isCaughtUp && leader.node.basicStatus().commit > FIRST_INDEX;
  }

  #count(counter: Counter): true {
    this.#stats[counter]++;
    return true;
  }

  #pick<T>(from: readonly T[]): T {
    return from[this.#random.below(from.length)]!;
  }
}

/** A few proposals stand for the requests that the leader must commit first. */
function mayCommitEarly(data: Uint8Array): boolean {
  return data[0]! % 32 !== 31;
}

function memberIds({ voters, votersOutgoing, learners }: ConfState): ReadonlySet<NodeId> {
  return new Set([...voters, ...votersOutgoing, ...learners]);
}

const initialSnapshot: Snapshot = {
  data: new Uint8Array(4),
  metadata: {
    index: FIRST_INDEX,
    term: 1,
    confState: { voters: [1n, 2n, 3n], votersOutgoing: [], learners: [], learnersNext: [], autoLeave: false },
  },
};
