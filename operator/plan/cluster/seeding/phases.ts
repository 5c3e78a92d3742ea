import { canRollBack, type Seeding } from "../../../types/cluster/seeding-schema.ts";
import { isLeftBehind } from "../lifecycle/node-obstacles.ts";
import { claimAt, clusterIdOf } from "../member-pod.ts";
import type { Observation, Pod } from "../observation.ts";
import { hasQuorum } from "../quorum.ts";
import { hasSeedStarted, isSeedLost, revocablePod, seedOrdinal } from "./seed.ts";

type Phase = Seeding["phase"];
type Condition = (observation: Observation) => boolean;

/** How long the new cluster may have no quorum before the ordinary rules for an outage take over. */
const OUTAGE_LIMIT_MS = 300_000;

/**
 * The exits of each phase, in the order in which they are tried. The steps that end a seeding are `AbandonReplacement` in
 * RollBack, `EndReplacement` in Retire and Lost, and `LatchCluster` in Serve if no data is replaced.
 */
// prettier-ignore
const EXITS: Readonly<Record<Phase, readonly (readonly [when: Condition, next: Phase])[]>> = {
  Stop:     [[isCanceled, "RollBack"], [hasClusterId, "Serve"], [not(mustStopPods), "Preserve"]],
  Preserve: [[isCanceled, "RollBack"], [mustStopPods, "Stop"], [isSeedChosen, "Prepare"]],
  Prepare:  [[isCanceled, "RollBack"], [hasClusterId, "Serve"], [mustStopPods, "Stop"], [isPrepared, "Permit"]],
  Permit:   [[isCanceled, "RollBack"], [hasClusterId, "Serve"], [mustStopPods, "Stop"], [not(isPrepared), "Prepare"], [isLost, "Lost"]],
  Serve:    [[isCanceled, "RollBack"], [not(hasClusterId), "Permit"], [isLost, "Lost"], [isServing, "Retire"]],
  Retire:   [[not(isServing), "Serve"]],
  Lost:     [[isCanceled, "RollBack"], [not(isLost), "Serve"]],
  RollBack: [[not(isCanceled), "Stop"]],
};

/** Returns the cause, the source and the phase that the status records next. A new seeding enters at Stop. */
export function seedingOf(observation: Observation): Pick<Seeding, "cause" | "source" | "phase"> {
  const { seeding, replacement, seedRestore } = observation;
  const phase = phaseAfter(observation, seeding?.phase ?? "Stop");
  if (replacement) return { cause: replacement.cause, source: replacement.source, phase };
  return seedRestore ? { cause: "Restore", source: "Snapshot", phase } : { cause: "Create", source: "Empty", phase };
}

/** Lists the pods that must stop, so that they do not serve the former data under this cluster's name. */
export function formerPods({ pods, replacement }: Observation): readonly Pod[] {
  // A promotion needs only its own volume. A pod on a dead node is a learner of the former cluster, and is not ready.
  const isAwaited = (pod: Pod): boolean =>
    replacement?.source !== "Volume" || pod.ordinal === replacement.ordinal || !isLeftBehind(pod);
  return pods.filter((pod) => pod.isForFormerData === true && isAwaited(pod));
}

function phaseAfter(observation: Observation, phase: Phase): Phase {
  const [, next] = EXITS[phase].find(([when]) => when(observation)) ?? [];
  return next === undefined ? phase : phaseAfter(observation, next);
}

function not(condition: Condition): Condition {
  return (observation) => !condition(observation);
}

function isCanceled(observation: Observation): boolean {
  const { replacement } = observation;
  return replacement?.isAbandoned === true && (canRollBack(replacement) || revocablePod(observation) !== undefined);
}

function hasClusterId({ recorded, pods }: Observation): boolean {
  return recorded.clusterId !== undefined || pods.some((pod) => clusterIdOf(pod) !== undefined);
}

/** A Job needs its volume to itself. */
function mustStopPods(observation: Observation): boolean {
  if (isSeedChosen(observation) && !needsRestoreJob(observation)) return formerPods(observation).length > 0;
  return (observation.statefulSet?.replicas ?? 0) > 0 || observation.pods.length > 0;
}

function isSeedChosen({ replacement }: Observation): boolean {
  return !replacement || replacement.ordinal !== undefined;
}

function needsRestoreJob(observation: Observation): boolean {
  const claim = claimAt(observation, seedOrdinal(observation));
  return !!observation.seedRestore && !hasSeedStarted(observation) && (!claim?.isRestored || claim.terminating);
}

function isPrepared(observation: Observation): boolean {
  const { seedRestore, replacement } = observation;
  if (replacement?.source === "Volume") return replacement.permit !== undefined;
  if (!seedRestore || hasSeedStarted(observation)) return true;
  return !needsRestoreJob(observation) && seedRestore.job.kind === "Missing";
}

function isServing(observation: Observation): boolean {
  return observation.recorded.clusterId !== undefined && hasQuorum(observation);
}

/** A promotion that fails before its cluster has an ID stays in Permit, where the request can be withdrawn. */
function isLost(observation: Observation): boolean {
  const { replacement, recorded, nowMs } = observation;
  if (!replacement || hasQuorum(observation)) return false;
  if (recorded.clusterId === undefined)
    return replacement.source === "Snapshot" && replacement.permit?.started === true && isSeedLost(observation);
  return isSeedLost(observation) || nowMs - Date.parse(recorded.quorumLostAt ?? "") >= OUTAGE_LIMIT_MS;
}
