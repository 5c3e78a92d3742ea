/** Whether tests judge real time. `npm run verify` turns this on; CI shares its machine, so it does not. */
export const enforcesTimeLimits = process.env["KVORUM_JUDGE_TIME"] === "1";

/** An upper bound on real time, for a test that also checks other things. It applies only when time is judged. */
export function timeLimit(ms: number): number {
  return enforcesTimeLimits ? ms : Infinity;
}
