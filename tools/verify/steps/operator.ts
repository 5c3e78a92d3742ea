import {
  node,
  scenarioStep,
  search,
  step,
  testFiles,
  withEnv,
  withLongCases,
  type Invocation,
  type Step,
} from "../step.ts";

const E2E = "test/e2e/run.ts";
const explore = (...args: readonly string[]): Invocation => node("test/simulation/operator/explore.ts", ...args);

/** The tests of the operator, its chart and its backups. */
export const OPERATOR_STEPS: readonly Step[] = [
  step(
    "crd-validation",
    "The CRDs and the manual's examples on a real API server",
    ["Linux", "etcd", "Kubernetes"],
    node("test/external/crds/crd-validation.ts"),
  ),
  step(
    "every-kubernetes",
    "The chart and the CRDs on every supported Kubernetes",
    ["root", "etcd", "Kubernetes"],
    node("test/external/charts/every-kubernetes.ts", "--all"),
  ),
  step(
    "chart-upgrade",
    "The chart upgrades that of the last release",
    ["Linux", "etcd", "Kubernetes", "git"],
    node("test/external/charts/chart-upgrade.ts"),
  ),
  step(
    "alerts",
    "The chart's alerts and dashboard on a real Prometheus",
    ["Linux", "etcd"],
    node("test/external/charts/alerts/alerts.ts"),
  ),
  step(
    "applications-1.34",
    "Applications' Secrets on Kubernetes 1.34",
    ["Linux", "etcd", "Kubernetes"],
    withEnv("KVORUM_KUBERNETES=1.34", testFiles("applications.test")),
  ),
  step(
    "backup",
    "Backups and restores against a real S3 server",
    ["Linux", "etcd", "Go"],
    node("test/external/operator/backup/backup.ts"),
  ),
  step(
    "object-stores",
    "One contract against S3 and Azurite, and standard tools",
    ["Linux", "Go", "zstd", "age"],
    testFiles("test/external/operator/backup/"),
  ),
  step(
    "archive-seeds",
    "Archives of random histories restore like etcd's data",
    ["Linux", "etcd"],
    search(withLongCases(testFiles("external/operator/archive/"))),
  ),
  step(
    "volume-renewal",
    "The operator is killed at each point of a renewal",
    [],
    withEnv("KVORUM_RENEWAL=all", testFiles("controllers/renewal")),
  ),
  step(
    "takeover-killed",
    "The operator is killed at each point of a takeover",
    [],
    withEnv("KVORUM_TAKEOVER=all", testFiles("controllers/takeover")),
  ),
  step(
    "disasters-explored",
    "Two simulated sites meet random disasters",
    [],
    search(withLongCases(testFiles("disasters/exploration", "disasters/access", "disasters/logins"))),
  ),
  step("plan-explored", "Every state of the planner with two faults", [], explore("--members", "3", "--faults", "2")),
  step(
    "nodes-explored",
    "The same with lost nodes",
    [],
    explore("--nodes", "--members=3", "--faults=2", "--removed=tell"),
  ),
  step(
    "plan-random",
    "Random courses of the planner with five members",
    [],
    search(explore("--members", "5", "--faults", "2", "--courses", "5000")),
  ),
  step(
    "damage-explored",
    "Every state of the planner with damaged members",
    [],
    explore("--damaged", "--members=3", "--faults=1", "--removed=tell"),
  ),
  step(
    "damage-random",
    "Random courses with damaged members",
    [],
    search(explore("--damaged", "--members=5", "--faults=3", "--courses=5000", "--removed=tell")),
  ),
  step(
    "recovery-explored",
    "Every state of the planner after a recovery",
    [],
    explore("--recovered", "--members", "5", "--faults", "1", "--removed", "tell"),
  ),
  step(
    "operator-idle",
    "The operator's cost at rest",
    ["Linux"],
    node("test/integration/operator/operator-idle/operator-idle.ts"),
  ),
  step(
    "kubernetes-smoke",
    "The throwaway Kubernetes itself",
    ["root", "Kubernetes"],
    node("tools/kubernetes/smoke.ts"),
  ),
  {
    ...step("scenarios", "Every scenario without a step of its own", ["root", "Kubernetes"], node(E2E)),
    parts: { flag: "--scenario" },
  },
  {
    ...step("scenarios-plain", "Three of them without TLS", ["root", "Kubernetes"], node(E2E, "--plain")),
    // They cover the bootstrap, a change of membership, and the Jobs of a backup and a restore.
    parts: { flag: "--scenario", names: ["create", "lose-disk", "in-place"] },
  },
  scenarioStep("unattended", "The README's manifest compacts after an hour"),
  scenarioStep("standby", "A switchover under an API server, a cut link and a failover"),
  scenarioStep("standby-disasters", "A primary returns from older volumes, or gets a rival"),
  scenarioStep("standby-copies", "A failover with members down, and a lost promoted disk"),
  scenarioStep("failover-logins", "A failover with stale users and a CORRUPT alarm"),
];
