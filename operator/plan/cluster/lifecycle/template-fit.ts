import { MAX_INDEX_SHARE, memoryBesideThreads, storeLimits } from "../../../../server/lib/memory/limits.ts";
import type { Decision } from "../decision.ts";
import { operationFor, RETRY_MS, wait } from "../make-decision.ts";
import type { MemberLimits, Observation } from "../observation.ts";
import { hasQuorum } from "../quorum.ts";
import { dataTooLarge, defragmentToFit } from "../space/lower-quota.ts";
import { sizedVoters, sizeText } from "../space/member-space.ts";
import { awaitExpansion } from "../storage/await-expansion.ts";
import { quantityValue } from "../../../types/schema/quantity.ts";
import { claimAt } from "../member-pod.ts";

/** The space that a migration needs beyond its copy. */
const MIGRATION_MARGIN_BYTES = 64 * 1024 * 1024;

/**
 * Delays a rollout until the members' data fits the quota and the memory limit of the new pod template, and the volumes
 * are large enough for that quota and for a migration of the data.
 */
export function awaitTemplateFit(observation: Observation): Decision | undefined {
  const { statefulSet, pods } = observation;
  // The StatefulSet may already have a template that does not fit, if the template was applied while the members' sizes
  // were unknown.
  const applied = pods.some(({ upToDate }) => !upToDate) ? statefulSet : undefined;
  return awaitFit(observation, statefulSet?.desiredLimits) ?? awaitFit(observation, applied);
}

/**
 * Checks whether the StatefulSet must keep its current pod template, because the cluster does not fit the new one yet.
 * With the new template, a single eviction could restart a member with limits that block all writes.
 */
export function isTemplateHeld(observation: Observation): boolean {
  return hasQuorum(observation) && awaitFit(observation, observation.statefulSet?.desiredLimits) !== undefined;
}

/** Returns the reason why the data does not fit the desired pod template, or undefined if it fits. */
export function templateTooSmall(observation: Observation): string | undefined {
  const { quotaBytes, lowerMemoryBytes } = observation.statefulSet?.desiredLimits ?? {};
  return dataTooLarge(observation, "Rollout", quotaBytes) ?? indexTooLarge(observation, lowerMemoryBytes);
}

/** Returns the memory from which a member derives its budgets. Without a limit, it is infinite. */
export function budgetedBytes(memoryLimit: number | string | undefined, ioThreads = 0): number {
  return memoryBesideThreads(quantityValue(memoryLimit ?? "") ?? Infinity, ioThreads);
}

/** Builds a decision to leave all pods running, because a restart would be harmful. */
export function blockRestart({ recorded }: Observation, cause: string): Decision {
  const inFlight = recorded.operation?.type === "Rollout" ? recorded.operation : undefined;
  return wait("RolloutBlocked", `no pod is restarted, because ${cause}`, RETRY_MS.pod, inFlight);
}

function awaitFit(observation: Observation, limits: MemberLimits | undefined): Decision | undefined {
  if (!limits) return undefined;
  const cause = indexTooLarge(observation, limits.lowerMemoryBytes) ?? migrationTooLarge(observation, limits);
  return cause === undefined ? awaitQuotaFit(observation, limits.quotaBytes) : blockRestart(observation, cause);
}

function awaitQuotaFit(observation: Observation, quotaBytes: number | undefined): Decision | undefined {
  if (quotaBytes === undefined) return undefined;
  const cause = dataTooLarge(observation, "Rollout", quotaBytes);
  if (cause !== undefined) return blockRestart(observation, cause);
  const rolling = { ...operationFor(observation, "Rollout", observation.cluster.name), type: "Rollout" } as const;
  return defragmentToFit(observation, rolling, quotaBytes) ?? awaitVolumes(observation, quotaBytes);
}

/**
 * Waits for the volumes to expand, because a quota may be at most half of the volume. A file system resize that needs a
 * restart is not awaited, because this rollout provides the restart.
 */
function awaitVolumes(observation: Observation, quotaBytes: number): Decision | undefined {
  const isRaised = sizedVoters(observation).some(({ dbSizeQuota }) => dbSizeQuota < quotaBytes);
  const claims = observation.claims.filter(({ capacity = 0, expansion }) => {
    return expansion?.stage !== "FileSystemPending" && (quantityValue(capacity) ?? 0) < 2 * quotaBytes;
  });
  const waiting = isRaised ? awaitExpansion(observation, claims) : undefined;
  const explanation = `the quota of ${sizeText(quotaBytes)} waits for that, and no pod is restarted meanwhile`;
  return waiting && { ...waiting, message: `${waiting.message}; ${explanation}` };
}

/**
 * A migration copies the small records and the saved key index, and a member that lacks the space does not start. A file
 * system that grows at the restart gets its space from this rollout.
 */
function migrationTooLarge(observation: Observation, { migratingPods = [] }: MemberLimits): string | undefined {
  for (const { uid, name, ordinal, process } of observation.pods) {
    if (!migratingPods.includes(uid) || process.kind !== "Running") continue;
    const { volumeFreeBytes = Infinity, indexBytes = 0 } = process.space ?? {};
    const neededBytes = process.dbSizeInUse + indexBytes + MIGRATION_MARGIN_BYTES;
    if (neededBytes <= volumeFreeBytes || claimAt(observation, ordinal)?.expansion?.stage === "FileSystemPending")
      continue;
    const sizes = `needs up to ${sizeText(neededBytes)} of free space, and its volume has ${sizeText(volumeFreeBytes)}`;
    return `the new image may migrate the data of ${name}, which ${sizes}: increase spec.storage.size, or compact and defragment`;
  }
  return undefined;
}

function indexTooLarge(observation: Observation, memoryBytes = Infinity): string | undefined {
  const limitBytes = storeLimits(memoryBytes, true).dataMemoryBytes * MAX_INDEX_SHARE;
  const full = sizedVoters(observation).find(({ space }) => (space?.indexBytes ?? 0) >= limitBytes);
  if (!full) return undefined;
  const sizes = `has ${sizeText(full.space?.indexBytes ?? 0)}, and the new memory limit allows ${sizeText(limitBytes)}`;
  return `the key index of ${full.pod.name} ${sizes}: increase spec.resources.limits.memory, revoke leases, or delete keys and compact`;
}
