import type { Random } from "#/server/lib/base/prng.ts";

/**
 * The times at which a member's behavior changes: a pause or a silence is noticed, the member is impaired, an election
 * is due, the renewal window closes, streams move, a leader is overdue, the store counts as stalled, requests time out.
 */
const THRESHOLDS_MS = [300, 500, 1000, 1500, 2000, 3000, 5000, 7000];
/** More than a tick, because most thresholds are counted in ticks. */
const MARGIN_MS = 150;

/** Draws the length of a fault, below `maxMs`. Half of the lengths are just below or above a threshold. */
export function faultLengthMs(random: Random, maxMs: number): number {
  if (random.below(2) === 0) return random.below(maxMs);
  const thresholds = THRESHOLDS_MS.filter((thresholdMs) => thresholdMs - MARGIN_MS < maxMs);
  const lowestMs = thresholds[random.below(thresholds.length)]! - MARGIN_MS;
  return lowestMs + random.below(Math.min(2 * MARGIN_MS, maxMs - lowestMs));
}
