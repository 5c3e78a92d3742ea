import { quantityValue } from "../../../types/schema/quantity.ts";
import type { Claim, Observation } from "../observation.ts";
import { LOW_SPACE_SHARE, shareInUse, sizedVoters, sizeText } from "./member-space.ts";

const GROWTH_FACTOR = 1.5;

const bytesOf = (size: string | undefined): number => quantityValue(size ?? 0) ?? 0;

/**
 * Computes `status.autoGrowSize`, which determines the size of the claims and then the quota. Returns undefined if
 * `autoGrow` was never set.
 */
export function autoGrowSize(observation: Observation): string | undefined {
  const { cluster, recorded } = observation;
  const smallest = smallestClaimSize(observation.claims, grantedRequest);
  const wasAutoGrowSet = cluster.autoGrowLimit !== undefined || recorded.autoGrowSize !== undefined;
  if (!wasAutoGrowSet || smallest === undefined) return recorded.autoGrowSize;
  const current = largest([smallest, retainedSize(observation)]);
  return cluster.paused ? current : largest([current, nextSize(observation, bytesOf(current))]);
}

/** Returns the smallest size among the cluster's own claims. `sizeOf` selects the size to compare. */
export function smallestClaimSize(
  claims: readonly Claim[],
  sizeOf: (claim: Claim) => string | undefined,
): string | undefined {
  const sizes = claims.flatMap((claim) => (claim.isOwned && !claim.terminating ? (sizeOf(claim) ?? []) : []));
  return sizes.toSorted((a, b) => bytesOf(a) - bytesOf(b))[0];
}

/**
 * Returns a claim's requested size, capped at its capacity. An expansion that was only requested can still be reverted.
 */
function grantedRequest({ size, capacity = size }: Claim): string | undefined {
  return bytesOf(capacity) < bytesOf(size) ? capacity : size;
}

/**
 * Checks whether any voter's quota is below the quota that `autoGrow.limit` allows, which is half of the limit. In that
 * case, either the volumes can still grow or the quota has not been raised since their last expansion.
 */
export function canStillGrow(observation: Observation): boolean {
  const limitBytes = bytesOf(observation.cluster.autoGrowLimit);
  return sizedVoters(observation).some(({ dbSizeQuota }) => dbSizeQuota < Math.floor(limitBytes / 2));
}

/** Returns the text of the expansion event, or undefined if `size` does not start an expansion. */
export function growthNote(observation: Observation, size: string | undefined): string | undefined {
  const { claims, recorded } = observation;
  const requested = smallestClaimSize(claims, (claim) => claim.size);
  if (bytesOf(size) <= bytesOf(largest([requested, recorded.autoGrowSize]))) return undefined;
  const needsMemory = sizedVoters(observation).some(
    ({ space }) => space !== undefined && space.indexBytes * GROWTH_FACTOR >= space.indexLimitBytes,
  );
  const note = `expanding the volumes to ${size ?? ""}; the members then restart one at a time with a larger quota`;
  return needsMemory ? `${note}. The key index will not fit in memory: raise spec.resources.limits.memory` : note;
}

/**
 * Returns the previous `status.autoGrowSize`, reduced if the limit was lowered or removed. That reverts an expansion,
 * but never below the size that the members' quota needs.
 */
function retainedSize(observation: Observation): string | undefined {
  const { autoGrowSize: previousSize } = observation.recorded;
  const { autoGrowLimit: limit } = observation.cluster;
  const quotas = sizedVoters(observation).map(({ dbSizeQuota }) => dbSizeQuota);
  if (quotas.length === 0) return previousSize;
  const floor = largest([limit, sizeText(2 * Math.max(...quotas))]);
  return bytesOf(previousSize) <= bytesOf(floor) ? previousSize : floor;
}

function nextSize(observation: Observation, currentBytes: number): string | undefined {
  const members = sizedVoters(observation);
  const quotaBytes = Math.min(...members.map(({ dbSizeQuota }) => dbSizeQuota));
  const isLastGrowthDone = quotaBytes >= Math.floor(currentBytes / 2);
  if (!isLastGrowthDone || !members.some((member) => shareInUse(member) >= LOW_SPACE_SHARE)) return undefined;
  // The storage provider may have granted more than the claims requested. The quota, which is half of the volume size,
  // reflects that.
  const grantedBytes = Math.max(currentBytes, 2 * quotaBytes);
  const [next, limit] = [sizeText(grantedBytes * GROWTH_FACTOR), observation.cluster.autoGrowLimit];
  if (bytesOf(limit) <= grantedBytes) return undefined;
  return bytesOf(next) < bytesOf(limit) ? next : limit;
}

function largest(sizes: readonly (string | undefined)[]): string | undefined {
  return sizes.reduce((maximum, size) => (bytesOf(size) > bytesOf(maximum) ? size : maximum), undefined);
}
