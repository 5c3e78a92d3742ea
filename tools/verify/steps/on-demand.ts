import { node, step, withRandomSeed, type Step } from "../step.ts";

/** The programs that run only if they are named. Other steps run most of them with arguments. */
export const ON_DEMAND_STEPS: readonly Step[] = [
  step("e2e", "The scenarios that --scenario names", ["root", "Kubernetes"], node("test/e2e/run.ts")),
  step(
    "conformance",
    "The suite of etcd that --suite names",
    ["Linux", "etcd", "Go"],
    node("tools/etcd-suites/conformance.ts"),
  ),
  step(
    "conversion",
    "The tests of conversions that --only names",
    ["root", "etcd", "Go", "strace"],
    node("test/external/server/member/conversion/conversion.ts"),
  ),
  step(
    "mutant-sample",
    "Lists the generated bugs that .ci/run misses",
    ["Linux", "etcd"],
    withRandomSeed(node("test/simulation/mutants/sample.ts", "--size", "20")),
  ),
  step(
    "chart",
    "The chart on the oldest and the selected Kubernetes",
    ["Linux", "etcd", "Kubernetes"],
    node("test/external/charts/every-kubernetes.ts"),
  ),
  step(
    "chart-alone",
    "The chart on the selected Kubernetes",
    ["Linux", "etcd", "Kubernetes"],
    node("test/external/charts/chart.ts"),
  ),
  step("explore", "The planner under the faults that you choose", [], node("test/simulation/operator/explore.ts")),
  step(
    "archive-inventory",
    "The cost of listing an old archive",
    ["idle CPUs"],
    node("test/bench/archive-inventory.ts"),
  ),
  step("pin-base", "Pins the base image to its current digest", ["skopeo"], node("tools/release/pin-base.ts")),
  step("sbom", "Prints the package's bill of materials", [], node("tools/release/sbom.ts")),
];
