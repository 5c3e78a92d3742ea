import { node, step, suite, testFiles, withoutEtcd, type Step } from "../step.ts";
import { PROCESS_NEEDS } from "./server.ts";

const PROCESS_FILES = [
  "test/integration/age/reopening-crashes",
  "test/integration/damage/detection",
  "test/integration/emergency/failed-entry",
  "test/integration/membership/concurrent-changes",
  "test/integration/operator/unapplied-entries",
  "test/integration/overload/large-effects",
  "test/integration/overload/leases",
  "test/integration/promises/",
  "test/integration/services/impaired-member",
  "test/integration/services/io-threads",
  "test/integration/start/wiped-data-dirs",
];

/** These need only etcd 3.6, because a cold run has to build each release. */
const BESIDE_ETCD_FILES = [
  "test/conformance/auth/same-responses",
  "test/conformance/cli/etcdctl-comparison",
  "test/conformance/peer/real-etcd",
  "test/conformance/services/damaged-members",
  "test/conformance/services/leader-lost",
  "test/conformance/services/lock-election",
  "test/conformance/services/watch-history",
  "test/conformance/snapshot/",
];

/** The parts of other steps that the shorter tiers have time for. `verify` runs the whole steps instead. */
export const CORE_STEPS: readonly Step[] = [
  step(
    "core-simulations",
    "The core of long-simulations",
    [],
    testFiles(
      "test/simulation/cluster/",
      "test/simulation/operator/operator-exploration",
      "test/simulation/operator/node-exploration",
    ),
  ),
  step("core-processes", "The core of processes", PROCESS_NEEDS, withoutEtcd(testFiles(...PROCESS_FILES))),
  {
    ...step(
      "core-programs",
      "Fetches the programs of etcd 3.6",
      ["etcd"],
      node("tools/programs/fetch-programs.ts", "--core"),
    ),
    isSetUp: true,
  },
  step("core-beside-etcd", "The core of beside-etcd", ["Linux", "etcd"], testFiles(...BESIDE_ETCD_FILES)),
  step(
    "core-scenarios",
    "The scenarios create and lose-disk",
    ["root", "Kubernetes"],
    node("test/e2e/run.ts", "--scenario", "create,lose-disk"),
  ),
  step("crash-short", "A short run of crash", ["Linux", "strace"], suite("crash/crash", "--kills", "12")),
  step(
    "catch-up-short",
    "A short run of catch-up",
    ["Linux"],
    suite("catch-up/catch-up", "--keys", "20000", "--rounds", "0"),
  ),
  step("fuzz-short", "A short run of fuzz", ["Linux"], suite("fuzz/fuzz", "--cases", "10000")),
  step(
    "control-plane-short",
    "A short run of control-plane",
    ["Linux", "Kubernetes"],
    suite("control-plane/control-plane", "--minutes", "2", "--deployments", "10", "--rounds", "4"),
  ),
  step(
    "chart",
    "The chart on the oldest and the selected Kubernetes",
    ["Linux", "etcd", "Kubernetes"],
    suite("chart/every-kubernetes"),
  ),
  step("alert-rules", "The chart's alerts on made-up series", ["Linux"], suite("alerts/alerts", "--rules-only")),
  step("scenarios-short", "The operator's main scenarios", ["root", "Kubernetes"], node("test/e2e/run.ts")),
];
