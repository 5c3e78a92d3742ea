import type { Observation } from "#/operator/plan/cluster/observation.ts";
import { plan } from "#/operator/plan/plan.ts";
import type { PlantedBug } from "./planted-bugs.ts";
import type { Recovery } from "#/operator/plan/cluster/seeding/replacement.ts";

/**
 * Bugs that the planner could have in a recovery, which rebuilds a cluster from one surviving member after the quorum
 * is lost.
 */
export const RECOVERY_BUGS: readonly PlantedBug[] = [
  {
    name: "acts on a request from an earlier outage",
    plan: planWithWrongRecovery(() => ({ isCurrent: true })),
    violation: /a recovery begins that nobody asks for/,
    members: 3,
    faults: 1,
    statesMax: 2000,
  },
  {
    name: "chooses the survivor by itself",
    plan: planWithWrongRecovery(() => ({ member: "x-1" })),
    violation: /rebuilt from a member that was not named/,
    members: 5,
    faults: 0,
    statesMax: 10,
  },
  {
    name: "stops the pods before the backup is verified",
    plan: planWithWrongBackups({ state: "Whole" }),
    violation: /the backup of \d is Pending/,
    members: 3,
    faults: 0,
    statesMax: 50,
  },
  {
    name: "restores a backup that is older than the survivor's data",
    plan: planWithWrongBackups({ revision: Infinity }),
    violation: /the backup of \d is Stale/,
    members: 2,
    faults: 1,
    statesMax: 10_000,
  },
  {
    name: "backs up only the named survivor",
    plan: planWithWrongRecovery(({ snapshots }) => ({
      snapshots: snapshots.flatMap((backup) => [backup, { ...backup, ordinal: backup.ordinal + 1 }]),
    })),
    violation: /the backup of 1 is None/,
    members: 5,
    faults: 0,
    statesMax: 10,
  },
  {
    name: "deletes the volume of a stopped member without backing it up",
    plan: ({ replacement, ...rest }) =>
      plan({
        ...rest,
        replacement: replacement && {
          ...replacement,
          volumes: replacement.volumes.map((row) => ({ ...row, verdict: "Released" })),
        },
      }),
    violation: /the data of volume \d are to go without a backup/,
    members: 3,
    faults: 0,
    statesMax: 2000,
  },
  {
    name: "treats an unreachable quorum as lost",
    plan: (observation: Observation) => {
      const decision = plan(observation);
      if (decision.reason !== "MembersUnreachable") return decision;
      const pods = observation.pods.map((pod) => ({
        ...pod,
        ready: false,
        process: { ...pod.process, healthy: false },
      }));
      const blind = plan({ ...observation, pods, members: undefined });
      return blind.step.kind === "Wait" ? decision : blind;
    },
    violation: /a cluster that serves is rebuilt/,
    members: 2,
    faults: 1,
    statesMax: 5000,
  },
  {
    name: "treats a pod on an unresponsive node as stopped",
    plan: (observation: Observation) => {
      const pods = observation.pods.filter(
        ({ isForFormerData, process }) => isForFormerData !== true || process.kind !== "Unreachable",
      );
      return plan({ ...observation, pods });
    },
    violation: /a new life is founded while pod \d of the former one may run/,
    members: 3,
    faults: 0,
    statesMax: 1000,
  },
  {
    name: "continues a recovery although the quorum has returned",
    plan: ({ replacement, ...rest }) =>
      plan({ ...rest, replacement: replacement && { ...replacement, isAbandoned: false } }),
    violation: /a void recovery is carried out/,
    members: 3,
    faults: 0,
    statesMax: 200,
  },
].map((bug) => ({ ...bug, recovered: true }));

function planWithWrongRecovery(change: (recovery: Recovery) => Partial<Recovery>): PlantedBug["plan"] {
  return ({ recovery, ...rest }) =>
    plan({ ...rest, ...(recovery && { recovery: { ...recovery, ...change(recovery) } }) });
}

function planWithWrongBackups(change: Partial<MemberSnapshot>): PlantedBug["plan"] {
  return planWithWrongRecovery(({ snapshots }) => ({
    snapshots: snapshots.map((backup) => ({ ...backup, ...change })),
  }));
}
