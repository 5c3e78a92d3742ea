/**
 * The commit beside which `npm run verify` runs the steady and production benchmarks. docs/performance.md says when to
 * move it.
 */
export const BASELINE_COMMIT = "e3882c92";
