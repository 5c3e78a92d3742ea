/** The programs that `npm run suite -- NAME [ARGS]` runs. Most of them support `--help`. */
export const SUITES = {
  alerts: "test/integration/alerts.ts",
  archive: "test/bench/archive.ts",
  "archive-inventory": "test/bench/archive-inventory.ts",
  backup: "test/integration/backup.ts",
  absence: "test/integration/absence.ts",
  "catch-up": "test/integration/catch-up.ts",
  chart: "test/integration/chart.ts",
  "chart-upgrade": "test/integration/chart-upgrade.ts",
  clients: "test/conformance/clients/run.ts",
  conformance: "tools/etcd-suites/conformance.ts",
  "control-plane": "test/integration/control-plane.ts",
  "control-plane-faults": "test/integration/control-plane-faults.ts",
  conversion: "test/integration/conversion.ts",
  cost: "test/integration/cost.ts",
  crash: "test/integration/crash.ts",
  "crd-validation": "test/integration/crd-validation.ts",
  e2e: "test/e2e/run.ts",
  "etcd-swap": "test/integration/etcd-swap.ts",
  "event-loop": "test/integration/event-loop.ts",
  "every-kubernetes": "test/integration/every-kubernetes.ts",
  explore: "test/simulation/operator/explore.ts",
  "full-disk": "test/integration/full-disk.ts",
  fuzz: "test/integration/fuzz.ts",
  "gateway-cost": "test/bench/gateway-cost.ts",
  heartbeats: "test/integration/heartbeats.ts",
  kubeadm: "test/e2e/kubeadm.ts",
  "kubernetes-smoke": "tools/kubernetes/smoke.ts",
  "list-times": "test/integration/list-times.ts",
  "login-time": "test/integration/login-time.ts",
  "reopen-time": "test/integration/reopen-time.ts",
  membership: "test/integration/membership.ts",
  "memory-limit": "test/integration/memory-limit.ts",
  "mixed-clusters": "test/integration/mixed-clusters.ts",
  mixin: "test/integration/mixin.ts",
  models: "test/models/run.ts",
  mutants: "test/mutants/run.ts",
  "operator-idle": "test/integration/operator-idle.ts",
  permits: "test/integration/permits.ts",
  "pin-base": "tools/release/pin-base.ts",
  "real-networks": "test/integration/real-networks.ts",
  "restart-loop": "test/integration/restart-loop.ts",
  robustness: "tools/etcd-suites/robustness.ts",
  sbom: "tools/release/sbom.ts",
  "shared-control-planes": "test/integration/shared-control-planes.ts",
  site: "test/site/run.ts",
  sim: "tools/verify/sim.ts",
  soak: "test/integration/soak.ts",
  standstills: "test/integration/process-pauses.ts",
  workflows: "tools/verify/lint-workflows.ts",
} as const;

/**
 * Simulations that search many states or run the whole operator. They need only Node, but take too long for `npm test`.
 */
export const LONG_SIMULATIONS: readonly string[] = [
  "test/simulation/cluster/cluster-simulation.test.ts",
  "test/simulation/operator/damage-exploration.test.ts",
  "test/simulation/operator/operator-exploration.test.ts",
  "test/simulation/operator/planted-bugs.test.ts",
  "test/simulation/operator/controllers/**/*.test.ts",
];

/** Returns the command that runs a suite. */
export function suite(name: keyof typeof SUITES, ...args: readonly string[]): readonly string[] {
  return ["node", SUITES[name], ...args];
}

/**
 * Returns the command that runs the test files whose paths contain one of the filters. It covers only the files that
 * `npm test` omits (see vitest.tiers.config.ts).
 */
export function testFiles(...filters: readonly string[]): readonly string[] {
  return ["vitest", "run", "--config", "vitest.tiers.config.ts", "--reporter=default", ...filters];
}
