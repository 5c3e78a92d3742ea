import type { Observation, Pod } from "../observation.ts";
import type { SeedingStatus } from "../../../types/cluster/seeding-schema.ts";
import { claimAt, clusterIdOf, hasFreshVolume, podAt, seedOrdinal } from "../member-pod.ts";
import { hasQuorum } from "../quorum.ts";
import { isNodeDown } from "../lifecycle/node-obstacles.ts";

/**
 * The procedure that starts a cluster from one member, the seed, which all others then join. It creates, restores and
 * recovers a cluster, and fails over. `status.seeding` describes the fields.
 */
export type Seeding = Omit<SeedingStatus, "parent">;

/** Derives the procedure's state. Only the cause of a replacement is recorded: the phase follows from what is observed. */
export function seedingOf(observation: Observation): Seeding {
  const { replacement, seedRestore } = observation;
  const cause = replacement?.cause ?? (seedRestore ? "Restore" : "Create");
  const source = replacement?.promotion ? "Volume" : cause === "Create" ? "Empty" : "Snapshot";
  return { cause, source, phase: phaseOf(observation) };
}

function phaseOf(observation: Observation): Seeding["phase"] {
  const { recorded, replacement, seedRestore, statefulSet, pods } = observation;
  if (recorded.clusterId !== undefined)
    return hasQuorum(observation) || (replacement?.promotion && isSeedLost(observation)) ? "Retire" : "Serve";
  if (replacement?.isAbandoned && (canRollBack(observation) || revocablePod(observation))) return "RollBack";
  if (pods.some((pod) => clusterIdOf(pod) !== undefined)) return "Serve";
  const claim = claimAt(observation, seedOrdinal(observation));
  const isRestoring = seedRestore !== undefined && !hasSeedStarted(observation);
  const needsSource = replacement !== undefined && replacement.ordinal === undefined;
  const needsJob = needsSource || (isRestoring && (!claim?.isRestored || claim.terminating));
  if (needsJob ? (statefulSet?.replicas ?? 0) > 0 || pods.length > 0 : formerPods(observation).length > 0)
    return "Stop";
  if (needsSource) return "Preserve";
  if (needsJob || (isRestoring && seedRestore.job.kind !== "Missing")) return "Prepare";
  return replacement?.promotion && !recorded.seed ? "Prepare" : "Permit";
}

/** Checks whether all of the former data is still in place, which holds until the seed is permitted to start. */
export function canRollBack({ replacement, recorded }: Observation): boolean {
  return replacement?.formerClusterId !== undefined && !recorded.seed;
}

/**
 * Returns the seed's pod if its permit can be taken back. Only a site with a partner needs that, because a canceled request
 * would otherwise make a second primary at the next cut of the link.
 */
export function revocablePod(observation: Observation): Pod | undefined {
  const pod = podAt(observation, seedOrdinal(observation));
  const isWaiting = pod?.process.kind === "Waiting" && pod.process.volume === "Empty";
  return isWaiting && observation.partner && observation.replacement?.formerClusterId !== undefined ? pod : undefined;
}

/** Checks whether the new data was lost before any other member could join and copy it. */
export function isSeedLost(observation: Observation): boolean {
  const ordinal = seedOrdinal(observation);
  const pod = podAt(observation, ordinal);
  const lacksRestore = !observation.replacement?.promotion && claimAt(observation, ordinal)?.isRestored !== true;
  return lacksRestore || (pod !== undefined && hasFreshVolume(pod));
}

/** Lists the pods that must stop, so that they do not serve the former data under this cluster's name. */
export function formerPods({ pods, replacement }: Observation): readonly Pod[] {
  const { promotion } = replacement ?? {};
  // A promotion needs only its own volume. A pod on a dead node is a learner of the former cluster, and is not ready.
  const isAwaited = (pod: Pod): boolean => !promotion || pod.ordinal === promotion.ordinal || !isLeftBehind(pod);
  return pods.filter((pod) => pod.isForFormerData === true && isAwaited(pod));
}

/** Checks whether a pod is due to stop, on a node that may be dead. */
export function isLeftBehind({ terminating, process, node }: Pod): boolean {
  return terminating && (process.kind === "Unreachable" || isNodeDown(node));
}

/**
 * Checks whether the seed may have used its permit, which is the operator's signed permission to start the member. If
 * so, the data on the seed's volume must be kept. Pods from before an in-place restore do not count as evidence.
 */
function hasSeedStarted(observation: Observation): boolean {
  const { recorded, replacement } = observation;
  const pod = podAt(observation, seedOrdinal(observation));
  if (recorded.seed?.started === true) return true;
  const isRestored = claimAt(observation, seedOrdinal(observation))?.isRestored === true;
  // The seed may have bootstrapped the cluster while its pod was unreachable, and may still be running.
  if (recorded.seed && isRestored && pod?.unresponsiveSinceMs !== undefined && pod.isForFormerData !== true)
    return true;
  if (replacement && !isRestored) return false;
  const process = pod?.process;
  return process?.kind === "Starting" || (process?.kind === "Waiting" && process.volume !== "Empty");
}
