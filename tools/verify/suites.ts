/** The programs that `npm run suite -- NAME [ARGS]` runs. Most of them support `--help`. */
export const SUITES = {
  alerts: "test/suites/alerts/alerts.ts",
  archive: "test/bench/archive.ts",
  "archive-inventory": "test/bench/archive-inventory.ts",
  backup: "test/suites/backup/backup.ts",
  absence: "test/suites/catch-up/absence.ts",
  "catch-up": "test/suites/catch-up/catch-up.ts",
  chart: "test/suites/chart/chart.ts",
  "chart-upgrade": "test/suites/chart/chart-upgrade.ts",
  clients: "test/conformance/clients/run.ts",
  conformance: "tools/etcd-suites/conformance.ts",
  "control-plane": "test/suites/control-plane/control-plane.ts",
  "control-plane-faults": "test/suites/control-plane/control-plane-faults.ts",
  conversion: "test/suites/conversion/conversion.ts",
  cost: "test/suites/cost/cost.ts",
  crash: "test/suites/crash/crash.ts",
  "crd-validation": "test/suites/crd-validation/crd-validation.ts",
  e2e: "test/e2e/run.ts",
  "etcd-swap": "test/suites/etcd-swap/etcd-swap.ts",
  "event-loop": "test/suites/latency/event-loop.ts",
  "every-kubernetes": "test/suites/chart/every-kubernetes.ts",
  explore: "test/simulation/operator/explore.ts",
  "full-disk": "test/suites/full-disk/full-disk.ts",
  fuzz: "test/suites/fuzz/fuzz.ts",
  "gateway-cost": "test/bench/gateway-cost.ts",
  heartbeats: "test/suites/heartbeats/heartbeats.ts",
  kubeadm: "test/e2e/kubeadm.ts",
  "kubernetes-smoke": "tools/kubernetes/smoke.ts",
  "list-times": "test/suites/latency/list-times.ts",
  "login-time": "test/suites/latency/login-time.ts",
  "reopen-time": "test/suites/latency/reopen-time.ts",
  membership: "test/suites/membership/membership.ts",
  "memory-limit": "test/suites/memory-limit/memory-limit.ts",
  "mixed-clusters": "test/suites/mixed-clusters/mixed-clusters.ts",
  mixin: "test/suites/mixin/mixin.ts",
  models: "test/models/run.ts",
  mutants: "test/mutants/run.ts",
  "operator-idle": "test/suites/operator-idle/operator-idle.ts",
  permits: "test/suites/permits/permits.ts",
  "pin-base": "tools/release/pin-base.ts",
  "real-networks": "test/suites/real-networks/real-networks.ts",
  "restart-loop": "test/suites/crash/restart-loop.ts",
  robustness: "tools/etcd-suites/robustness.ts",
  sbom: "tools/release/sbom.ts",
  "shared-control-planes": "test/suites/shared-control-planes/shared-control-planes.ts",
  site: "test/site/run.ts",
  sim: "tools/verify/sim.ts",
  soak: "test/suites/soak/soak.ts",
  standstills: "test/suites/process-pauses/process-pauses.ts",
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
