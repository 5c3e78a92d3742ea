/**
 * Whether tests enforce limits on real time. `npm run verify` turns this on for its steps `timed` and `timed-unit`. CI
 * does not, because it runs on a shared machine.
 */
export const enforcesTimeLimits = process.env["KVORUM_JUDGE_TIME"] === "1";

/**
 * Returns an upper bound on real time, for a test that also checks other things. The bound is infinite unless time
 * limits are enforced.
 */
export function timeLimit(ms: number): number {
  return enforcesTimeLimits ? ms : Infinity;
}
