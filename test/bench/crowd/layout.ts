import { cpuLabels } from "../shared/cpu-usage.ts";
import type { TableLayout } from "../shared/table.ts";
import { SERVED_TIMEOUT_SECONDS } from "./sizes.ts";

/** The highest ratios Kvorum ÷ etcd that meet the targets. */
const MAX_RATIOS: Readonly<Record<string, number>> = {
  servedSeconds: 1,
  resumeSeconds: 1,
  longestWaitMs: 1,
  renewalMicros: 0.5,
  agentKib: 1,
  idleCpuPercent: 1,
};

/** The rows and targets of the crowd benchmark. */
export const CROWD_LAYOUT: TableLayout = {
  heading: "Phase or case",
  labels: {
    lostLeases: "leases lost",
    missedEvents: "events missed",
    failedCalls: "calls failed",
    unservedAgents: `agents not served within ${String(SERVED_TIMEOUT_SECONDS)} s`,
    servedSeconds: "time until all agents are served, s",
    resumeSeconds: "time until the last event, s",
    createSeconds: "time until the last watch exists, s",
    expiredSeconds: "time until all keys have expired, s",
    longestWaitMs: "bystander's longest wait, ms",
    exitSeconds: "longest time to exit, s",
    connections: "new connections",
    renewalsPerSecond: "renewals per second",
    followerMicros: "follower's CPU per renewal, µs",
    leaderMicros: "leader's CPU per renewal, µs",
    renewalMicros: "CPU per renewal on both together, µs",
    ...cpuLabels("operation"),
    idleCpuPercent: "CPU while they are idle, % of a core",
    clusterCpuPercent: "CPU of all members, % of a core",
    smallCpuPercent: "the same with a tenth of the agents",
    cpuGrowth: "CPU with all agents ÷ CPU with a tenth",
    driverCpuPercent: "CPU of the agents, % of a core",
    clusterMib: "anonymous memory of all members, MiB",
    agentKib: "memory per agent, KiB",
  },
  target: (_, figure) => {
    const ratio = MAX_RATIOS[figure];
    return ratio === undefined ? undefined : { bound: "at most", ratio };
  },
  failureCounts: ["lostLeases", "missedEvents", "failedCalls", "unservedAgents"],
  limits: { cpuGrowth: { bound: "at most", ratio: 12 } },
  stableFigures: { renewalMicros: "cost", clusterCpuPercent: "cost" },
};
