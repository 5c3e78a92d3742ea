import { plan } from "#/operator/plan/plan.ts";
import { findProblems } from "#/operator/plugin/status/problems.ts";
import { damagedWorlds } from "./damage-model.ts";
import { type RandomWalks, type Exploration, type ExplorationStats, explore, exploreRandomly } from "./explorer.ts";
import type { FaultKind } from "./faults.ts";
import { autoReplaceWorlds, operationWorlds, withNodeViews } from "./node-model.ts";
import type { RemovedMemberBehavior } from "./observe-world.ts";
import { lostQuorumWorlds } from "./recovery-model.ts";
import { type World, emptyWorld, healthyWorld, adoptionWorld } from "./world.ts";

/** The default set of faults. */
export const DEFAULT_FAULTS: readonly FaultKind[] = [
  "node down",
  "pod hidden",
  "eviction",
  "disk gone",
  "disk wiped",
  "claim deleted",
  "time",
  "set shrunk",
  "member removed",
  "election",
  "resize",
  "template",
  "object changed",
  "write refused",
];

/** The additional faults of an in-place restore. */
export const RESTORE_FAULTS: readonly FaultKind[] = ["restore asked", "restore given up", "job failed"];

/**
 * Faults whose effect the operator can foresee and must not roll out: a quota below the data size, and pods that would
 * be rejected. The list also has the faults that interfere with the operator's checks for them.
 */
export const FORESEEABLE_FAULTS: readonly FaultKind[] = [
  "quota lowered",
  "pods refused",
  "template",
  "pod hidden",
  "eviction",
  "write refused",
];

/** The faults of a run with nodes. */
const NODE_FAULTS: readonly FaultKind[] = ["node down", "cordon", "restore given up"];

/** The faults of a run with damage. */
const DAMAGE_FAULTS: readonly FaultKind[] = [
  "damage",
  "node down",
  "operator cut off",
  "eviction",
  "disk gone",
  "claim deleted",
  "election",
];

/** The parameters of an exploration, such as the cluster size and the number of faults. */
export interface Run {
  readonly members: number;
  readonly faults: number;
  readonly removed: RemovedMemberBehavior;
  /** Whether the cluster starts with a request for an in-place restore. */
  readonly restored?: boolean;
  /** Whether the cluster starts with the disks that a deleted EtcdCluster left behind. */
  readonly adopted?: boolean;
  /** Whether the cluster starts without a quorum, and with a named survivor. */
  readonly recovered?: boolean;
  /** Whether the operator observes nodes. The run then crosses each operation, or the recovery, with `NODE_FAULTS`. */
  readonly nodes?: boolean;
  /** Whether a run with nodes sets `spec.autoReplace`, and also deletes Nodes. */
  readonly autoReplace?: boolean;
  /** Whether the run crosses each operation with damaged members, and with `DAMAGE_FAULTS`. */
  readonly damaged?: boolean;
}

/** Returns three start states: a new cluster, a healthy cluster, and one that must scale down to a single member. */
export function startStates(members: number): readonly World[] {
  const scalingDown = healthyWorld(members, members, members - 1);
  scalingDown.desiredSize = 1;
  return [emptyWorld(members, members), healthyWorld(members, members, 0), scalingDown];
}

/** Returns the options for exploring a run with the real planner. */
export function createExploration(
  {
    members,
    faults,
    removed,
    restored = false,
    adopted = false,
    recovered = false,
    nodes = false,
    autoReplace = false,
    damaged = false,
  }: Run,
  kinds = DEFAULT_FAULTS,
): Exploration {
  const sizes = Array.from({ length: members + 1 }, (_, size) => size);
  if (damaged) {
    // The leader, a follower, two of each kind, and all.
    const sets = [[0], [1], [0, 1], [1, 2], sizes.slice(0, -1)].filter((set) =>
      set.every((ordinal) => ordinal < members),
    );
    return { starts: damagedWorlds(members, sets), faults, plan, removed, sizes, kinds: DAMAGE_FAULTS };
  }
  if (nodes && autoReplace) {
    const starts = withNodeViews(autoReplaceWorlds(members));
    return { starts, faults, plan, removed, sizes, kinds: [...NODE_FAULTS, "node deleted"] };
  }
  if (nodes) {
    const starts = withNodeViews(recovered ? lostQuorumWorlds(members) : operationWorlds(members));
    return { starts, faults, plan, removed, sizes, kinds: NODE_FAULTS };
  }
  if (adopted) return { starts: [adoptionWorld(members)], faults, plan, removed, sizes, kinds };
  if (recovered)
    return {
      starts: lostQuorumWorlds(members),
      faults,
      plan,
      removed,
      sizes,
      kinds: [...kinds, "recovery upset", "job failed"],
    };
  if (!restored) return { starts: startStates(members), faults, plan, removed, sizes, kinds };
  const start = healthyWorld(members, members, members - 1);
  start.restore = { incarnation: 1, isAbandoned: false };
  return { starts: [start], faults, plan, removed, sizes, kinds: [...kinds, ...RESTORE_FAULTS] };
}

/** Runs a full exploration or random walks, and prints the statistics. */
export function runAndReport(run: Run, kinds = DEFAULT_FAULTS, randomWalks?: RandomWalks): ExplorationStats {
  const startMs = performance.now();
  const exploration = { ...createExploration(run, kinds), findProblems };
  const stats = randomWalks ? exploreRandomly(exploration, randomWalks) : explore(exploration);
  const { states, transitions, depth, perFaults } = stats;
  const seconds = ((performance.now() - startMs) / 1000).toFixed(1);
  const variant = run.restored ? ", restored in place" : run.adopted ? ", adopted" : run.recovered ? ", recovered" : "";
  const summary = `${run.members} members, ${run.faults} faults, removed members ${run.removed.toLowerCase()}${variant}${run.nodes ? ", with nodes" : ""}${run.autoReplace ? " and autoReplace" : ""}${run.damaged ? ", damaged" : ""}`;
  const walkSummary = randomWalks ? `, ${randomWalks.count} random walks from seed ${randomWalks.seed}` : "";
  process.stdout.write(
    `operator plan, ${summary}${walkSummary}: ${states} states (${perFaults.join(" + ")}), ${transitions} transitions, ` +
      `depth ${depth}, ${seconds} s\n`,
  );
  return stats;
}
