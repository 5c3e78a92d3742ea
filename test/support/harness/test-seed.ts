const seedText = process.env["KVORUM_SEED"] ?? "1";
if (!/^-?\d+$/.test(seedText)) throw new Error(`KVORUM_SEED must be an integer, not "${seedText}"`);

/** The seed of the randomized tests. It is fixed unless `KVORUM_SEED` is set, as `npm run verify` does with a random value. */
export const TEST_SEED = Number(seedText);

/** Whether the randomized tests that have two sizes run their longer cases, as the searches of `npm run verify` do. */
export const HAS_LONG_CASES: boolean = process.env["KVORUM_LONG_CASES"] === "1";

/** Returns how many cases a long search tries. A plain `npm test` tries a tenth, and CI's step `searches` all of them. */
export function searchSize(count: number): number {
  return process.env["KVORUM_FEW_SEEDS"] === "1" ? Math.ceil(count / 10) : count;
}

/** Returns the distance between the points that a search of every point tries, such as every call that can crash. */
export function searchStride(): number {
  return 10 / searchSize(10);
}

/** Lists the seeds of a simulation's courses, from `TEST_SEED` on. `KVORUM_COURSES` overrides their number. */
export function courseSeeds(count: number): readonly number[] {
  return Array.from({ length: Number(process.env["KVORUM_COURSES"] ?? count) }, (_, index) => TEST_SEED + index);
}
