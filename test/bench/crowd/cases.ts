import type { StepResult } from "../shared/comparison.ts";
import { runConnections } from "./run-connections.ts";
import { runCrowd } from "./run-crowd.ts";
import { runRenewals } from "./run-renewals.ts";
import { runCreates, runResume } from "./run-watches.ts";
import type { Sizes } from "./sizes.ts";
import type { Testbed } from "./testbed.ts";

/** One measurement with many clients. Each gets a new cluster. */
export interface CrowdCase {
  /** The value of --case. */
  readonly name: string;
  readonly title: string;
  /** Returns the most connections that one process holds. */
  readonly connections: (sizes: Sizes) => number;
  readonly run: (testbed: Testbed, sizes: Sizes) => AsyncIterable<StepResult>;
}

export const CASES: readonly CrowdCase[] = [
  {
    name: "crowd",
    title: "agents connect, run steadily, lose a follower and the leader, go through a rolling restart, and vanish",
    // While a member shuts down, an agent can have its old connection and a new one.
    connections: ({ agents }) => 2 * agents,
    run: runCrowd,
  },
  {
    name: "renewals",
    title: "leases are renewed through a follower, and the leader stops",
    connections: ({ leaseConnections }) => leaseConnections,
    run: runRenewals,
  },
  { name: "resume", title: "watches resume from before a long history", connections: () => 0, run: runResume },
  { name: "creates", title: "one client creates watches without waiting", connections: () => 0, run: runCreates },
  {
    name: "connections",
    title: "connections are opened, and then stay idle",
    connections: ({ connections }) => connections,
    run: runConnections,
  },
];
