/**
 * The commit beside which `npm run verify` runs the steady and production benchmarks. docs/performance.md says when to
 * move it.
 */
export const BASELINE_COMMIT = "c4c7de50";
