import type { Need } from "../needs.ts";
import {
  node,
  search,
  step,
  testFiles,
  withEnv,
  withIoThreads,
  withLongCases,
  withRandomSeed,
  type Invocation,
  type Step,
} from "../step.ts";

const CONFORMANCE = "tools/etcd-suites/conformance.ts";
const ROBUSTNESS = "tools/etcd-suites/robustness.ts";
const conversion = (part: string): Invocation =>
  node("test/external/server/member/conversion/conversion.ts", "--only", part);
const WITH_GO: readonly Need[] = ["Linux", "etcd", "Go"];
const OPERATOR_FOLDERS = ["applications", "archive", "import", "plugin"];

/** The tests beside real etcd, and under its clients. */
export const COMPATIBILITY_STEPS: readonly Step[] = [
  step(
    "beside-etcd",
    "The same calls and files, to Kvorum and to etcd",
    ["Linux", "etcd", "Kubernetes", "Go"],
    testFiles(
      "test/external/server/",
      "test/external/tools/",
      ...OPERATOR_FOLDERS.map((name) => `test/external/operator/${name}/`),
    ),
  ),
  step(
    "same-history",
    "10,000 random calls per seed get etcd's answers",
    ["Linux", "etcd"],
    search(withLongCases(testFiles("same-history"))),
  ),
  step(
    "same-log",
    "Logins, and writes in any encoding, get etcd's log entries",
    ["Linux", "etcd"],
    search(testFiles("test/external/server/state/encodings/")),
  ),
  step("etcd-common", "The common suite of etcd 3.6", WITH_GO, node(CONFORMANCE)),
  step("etcd-e2e", "The e2e suite of etcd 3.6", WITH_GO, node(CONFORMANCE, "--suite", "e2e")),
  step("etcd-common-3.7", "The common suite of etcd 3.7", WITH_GO, node(CONFORMANCE, "--suite", "common-3.7")),
  step("etcd-e2e-3.7", "The e2e suite of etcd 3.7", WITH_GO, node(CONFORMANCE, "--suite", "e2e-3.7")),
  step("threads-etcd-common", "etcd-common with I/O threads", WITH_GO, withIoThreads(node(CONFORMANCE))),
  step(
    "robustness",
    "etcd's checks of linearizability and watches under faults",
    WITH_GO,
    node(ROBUSTNESS, "--rounds", "3"),
  ),
  step("threads-robustness", "robustness with I/O threads", WITH_GO, withIoThreads(node(ROBUSTNESS, "--rounds", "3"))),
  step(
    "kubernetes-integration",
    "Kubernetes' own integration tests of its storage",
    ["root", "etcd", "Go"],
    node("test/privileged/server/api/kubernetes-integration/kubernetes-integration.ts"),
  ),
  step(
    "clients",
    "Go, Java, Python, Rust and Node clients",
    ["Linux", "Go", "mvn", "python3", "cargo"],
    node("test/external/server/api/clients/run.ts"),
  ),
  step(
    "client-examples",
    "The client package's examples, against etcd too",
    ["Linux", "etcd"],
    withEnv("KVORUM_EXAMPLES=all", testFiles("client-package")),
  ),
  step(
    "real-networks",
    "Clients behind a firewall, HAProxy, nginx and Envoy",
    ["root", "etcd", "Go", "iptables"],
    node("test/privileged/server/api/real-networks/real-networks.ts"),
  ),
  step(
    "mixin",
    "etcd's alerts and dashboards on a real Prometheus",
    ["Linux", "Go"],
    node("test/external/server/observability/mixin/mixin.ts"),
  ),
  step(
    "mixed-clusters",
    "Clusters with etcd or an earlier Kvorum lose their leader",
    ["root", "etcd", "git", "iptables"],
    node("test/privileged/server/consensus/mixed-clusters/mixed-clusters.ts"),
  ),
  step(
    "etcd-swap",
    "Members become Kvorum and etcd again under an API server",
    ["Linux", "etcd", "Kubernetes"],
    node("test/external/server/member/etcd-swap/etcd-swap.ts"),
  ),
  step(
    "kubeadm",
    "The real kubeadm moves in, upgrades and goes back",
    ["root", "etcd", "Kubernetes"],
    node("test/e2e/kubeadm.ts", "--only", "three-nodes"),
  ),
  step(
    "kubeadm-1.34",
    "The same with kubeadm 1.34, and a sole node on etcd 3.5",
    ["root", "etcd", "Kubernetes"],
    withEnv("KVORUM_KUBERNETES=1.34", node("test/e2e/kubeadm.ts")),
  ),
  step(
    "systemd",
    "The manual's units under systemd, and conversion as root",
    ["root", "etcd", "systemd"],
    testFiles(
      "test/privileged/server/process/systemd",
      "test/privileged/server/process/journal",
      "test/privileged/server/member/conversion-as-root",
    ),
  ),
  step(
    "hosts",
    "A member works on odd hosts, beside etcd",
    ["root", "etcd", "strace"],
    testFiles("test/privileged/server/process/hosts"),
  ),
  step("conversion-pasts", "Clusters with a past go to Kvorum and back", WITH_GO, withRandomSeed(conversion("pasts"))),
  step(
    "conversion-torn-copy",
    "A copy of a running member's files is put back",
    ["Linux", "etcd"],
    withRandomSeed(conversion("torn-copy")),
  ),
  step(
    "conversion-killed-etcd",
    "The data of a killed etcd converts",
    ["Linux", "etcd"],
    withRandomSeed(conversion("killed-etcd")),
  ),
  step("conversion-killed", "A conversion is killed at each step", ["Linux", "etcd", "strace"], conversion("killed")),
  step("conversion-full-disk", "A conversion's disk fills at each step", ["root", "etcd"], conversion("full-disk")),
  step(
    "control-plane",
    "A Kubernetes control plane on members that are killed",
    ["Linux", "Kubernetes"],
    withRandomSeed(node("test/external/server/api/control-plane/control-plane.ts")),
  ),
  step(
    "control-plane-faults",
    "Controllers keep their leadership while members fail",
    ["root", "etcd", "Kubernetes", "iptables"],
    node("test/privileged/server/api/control-plane-faults/control-plane-faults.ts"),
  ),
  step(
    "shared-control-planes",
    "One of two API servers fills its quota and floods",
    ["Linux", "Kubernetes"],
    node("test/external/server/state/shared-control-planes/shared-control-planes.ts"),
  ),
];
