/**
 * The commit beside which `npm run verify` runs the steady and production benchmarks. test/bench/README.md says when to
 * move it.
 */
export const BASELINE_COMMIT = "e0237ad2";
