import type { AssertionName } from "./assertions.ts";
import {
  ALL,
  cpuLimit,
  cut,
  dutyCycle,
  FOLLOWER,
  FOLLOWERS,
  kill,
  LEADER,
  pause,
  refuseAfterCommit,
  slowDisks,
  stall,
  type Injection,
} from "./injections.ts";
import { MEMBERS_WITH_LEADER_STREAMS, type Load } from "./workload.ts";

export interface MildCase {
  readonly name: string;
  readonly title: string;
  readonly members: number;
  /** Whether each client knows all members, or only the one on which it begins. */
  readonly endpoints: "one" | "all";
  readonly hasPasswords?: boolean;
  /** Whether the first member serves all short leases, and becomes the leader again before each round. */
  readonly hasLeasesOnLeader?: boolean;
  readonly load?: Partial<Load>;
  readonly inject: Injection;
  /** The length of each round's fault, in election timeouts. */
  readonly lengths: readonly number[];
  /** The assertions that etcd and Kvorum must pass. */
  readonly asserts: readonly AssertionName[];
  /** Kvorum's promises that etcd does not reliably keep under this fault. etcd's result is only reported. */
  readonly kvorumOnly?: readonly AssertionName[];
}

/** Lengths on both sides of half an election timeout, up to just below a whole one. */
const SHORT = [0.2, 0.4, 0.6, 0.6, 0.8, 0.9];
/** The same, and lengths beyond an election timeout. */
const SHORT_AND_LONGER = [0.2, 0.4, 0.6, 0.9, 1.1, 2];
const LONGER = [1.1, 1.5, 2, 2];
/** The rounds of a fault that repeats its outages all the time. */
const CONTINUOUS = [10, 10];

const WAITING = ["safety", "watches", "locks", "elections"] as const;
/** The assertions of a fault that causes no election. */
const UNNOTICED = [...WAITING, "leases", "keepalives", "streams", "calls"] as const;
/** The assertions of a fault that may cause an election, in which etcd can lose calls and end a lease early. */
const WITH_ELECTION = { asserts: [...WAITING, "keepalives", "streams"], kvorumOnly: ["leases"] } as const;

const BUSY = { callsPerSecond: 100, keepAliveTtlSeconds: 5 };

export const MILD_CASES: readonly MildCase[] = [
  {
    name: "cut-follower",
    title: "A follower loses its peers briefly",
    members: 3,
    endpoints: "all",
    inject: cut(FOLLOWER),
    lengths: SHORT,
    asserts: UNNOTICED,
  },
  {
    name: "cut-follower-passwords",
    title: "The same, for clients that log in",
    members: 3,
    endpoints: "one",
    hasPasswords: true,
    inject: cut(FOLLOWER),
    lengths: SHORT,
    asserts: UNNOTICED,
  },
  {
    name: "cut-link",
    title: "A follower loses only the leader",
    members: 5,
    endpoints: "all",
    inject: cut(FOLLOWER, LEADER),
    lengths: SHORT_AND_LONGER,
    asserts: UNNOTICED,
  },
  {
    name: "cut-leader",
    title: "The leader loses its peers briefly",
    members: 3,
    endpoints: "all",
    inject: cut(LEADER),
    lengths: SHORT,
    ...WITH_ELECTION,
  },
  {
    name: "cut-leader-longer",
    title: "The leader loses its peers for up to two election timeouts",
    members: 4,
    endpoints: "one",
    inject: cut(LEADER),
    lengths: LONGER,
    asserts: [...WAITING, "keepalives"],
    kvorumOnly: ["leases"],
  },
  {
    name: "cut-pair",
    title: "The two members of a cluster lose each other",
    members: 2,
    endpoints: "all",
    inject: cut(FOLLOWER),
    lengths: SHORT_AND_LONGER,
    ...WITH_ELECTION,
  },
  {
    name: "cut-long",
    title: "A follower loses its peers for so long that its watches move",
    members: 3,
    endpoints: "all",
    hasPasswords: true,
    inject: cut(FOLLOWER),
    lengths: [5, 5],
    asserts: [...WAITING, "leases"],
    kvorumOnly: ["moves", "keepalives"],
  },
  {
    name: "lose-quorum",
    title: "All members lose each other",
    members: 3,
    endpoints: "one",
    inject: cut(ALL),
    lengths: [10],
    asserts: WAITING,
    kvorumOnly: ["leases"],
  },
  {
    name: "kill-quorum",
    title: "Three of five members are killed, and the others have streams that require a leader",
    members: 5,
    endpoints: "one",
    inject: kill(({ members }) => members.slice(MEMBERS_WITH_LEADER_STREAMS)),
    lengths: [12],
    // A quiet watch on a killed member resumes at a compacted revision, in etcd too.
    asserts: ["safety", "no-leader"],
    kvorumOnly: ["leases"],
  },
  {
    name: "refuse-leader",
    title: "A firewall refuses the leader just after it has granted leases",
    // With more than three voters, the leader announces nothing from which a follower could commit.
    members: 4,
    endpoints: "one",
    hasLeasesOnLeader: true,
    load: { shortLeasesPerSecond: 10, renewal: "early" },
    inject: refuseAfterCommit,
    lengths: [3.5, 3.5, 3.5],
    asserts: WAITING,
    kvorumOnly: ["leases"],
  },
  {
    name: "pause-followers",
    title: "Both followers pause while leases expire",
    members: 3,
    endpoints: "one",
    hasLeasesOnLeader: true,
    load: { shortLeasesPerSecond: 20 },
    inject: pause(FOLLOWERS),
    lengths: [0.4, 0.6, 0.7, 0.7, 0.7, 0.7, 0.7, 0.7],
    asserts: UNNOTICED,
  },
  {
    name: "pause-follower",
    title: "A follower pauses",
    members: 3,
    endpoints: "all",
    inject: pause(FOLLOWER),
    lengths: SHORT_AND_LONGER,
    asserts: UNNOTICED,
  },
  {
    name: "pause-leader",
    title: "The leader pauses briefly",
    members: 2,
    endpoints: "one",
    inject: pause(LEADER),
    lengths: SHORT,
    ...WITH_ELECTION,
  },
  {
    name: "pause-leader-longer",
    title: "The leader pauses for up to two election timeouts",
    members: 5,
    endpoints: "all",
    hasPasswords: true,
    inject: pause(LEADER),
    lengths: SHORT_AND_LONGER,
    ...WITH_ELECTION,
  },
  {
    name: "stall-leader",
    title: "The leader's disk stalls",
    members: 3,
    endpoints: "all",
    inject: stall(LEADER),
    lengths: SHORT_AND_LONGER,
    ...WITH_ELECTION,
  },
  {
    name: "stall-follower",
    title: "A follower's disk stalls",
    members: 4,
    endpoints: "one",
    inject: stall(FOLLOWER),
    lengths: SHORT_AND_LONGER,
    asserts: UNNOTICED,
  },
  {
    name: "slow-disks",
    title: "All disks take 0.2 to 0.6 election timeouts for a sync",
    members: 3,
    endpoints: "one",
    inject: slowDisks([0.2, 0.6, 0.4]),
    lengths: CONTINUOUS,
    asserts: WITH_ELECTION.asserts,
    kvorumOnly: ["leases", "calls"],
  },
  {
    name: "slower-disks",
    title: "All disks take 0.2 to 1.6 election timeouts for a sync",
    members: 3,
    endpoints: "all",
    inject: slowDisks([0.2, 1.6, 0.6, 1.2, 0.4, 0.9, 1.4]),
    lengths: CONTINUOUS,
    asserts: WAITING,
    kvorumOnly: ["leases", "keepalives", "calls"],
  },
  {
    name: "duty-cycle",
    title: "Each member runs for 100 ms in every 400, out of step",
    members: 3,
    endpoints: "all",
    load: BUSY,
    inject: dutyCycle(100, 400),
    lengths: [20],
    asserts: UNNOTICED,
  },
  {
    name: "cpu-limit",
    title: "Each member has a CPU limit of 200 millicores",
    members: 3,
    endpoints: "all",
    hasPasswords: true,
    inject: cpuLimit({ quotaMs: 20, periodMs: 100 }),
    lengths: CONTINUOUS,
    asserts: UNNOTICED,
  },
  {
    name: "cpu-limit-bursts",
    title: "Each member has a CPU quota of 100 ms in every 600",
    members: 3,
    endpoints: "one",
    inject: cpuLimit({ quotaMs: 100, periodMs: 600 }),
    lengths: CONTINUOUS,
    asserts: WAITING,
    kvorumOnly: ["leases", "keepalives", "streams", "calls"],
  },
];
