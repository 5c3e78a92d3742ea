import {
  node,
  search,
  step,
  suite,
  testFiles,
  withEnv,
  withIoThreads,
  withLongCases,
  withRandomSeed,
  type Step,
} from "../step.ts";

const CONFORMANCE = "tools/etcd-suites/conformance.ts";
const ROBUSTNESS = "tools/etcd-suites/robustness.ts";
const CONVERSION = "conversion/conversion";

/** The tests beside real etcd, and under its clients. */
export const COMPATIBILITY_STEPS: readonly Step[] = [
  step(
    "beside-etcd",
    "The same calls and files, to Kvorum and to etcd",
    ["Linux", "etcd", "Kubernetes", "Go"],
    testFiles("test/conformance/"),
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
    search(testFiles("test/conformance/encodings/")),
  ),
  step("etcd-common", "The common suite of etcd 3.6", ["Linux", "etcd", "Go"], node(CONFORMANCE)),
  step("etcd-e2e", "The e2e suite of etcd 3.6", ["Linux", "etcd", "Go"], node(CONFORMANCE, "--suite", "e2e")),
  step(
    "etcd-common-3.7",
    "The common suite of etcd 3.7",
    ["Linux", "etcd", "Go"],
    node(CONFORMANCE, "--suite", "common-3.7"),
  ),
  step("etcd-e2e-3.7", "The e2e suite of etcd 3.7", ["Linux", "etcd", "Go"], node(CONFORMANCE, "--suite", "e2e-3.7")),
  step(
    "threads-etcd-common",
    "etcd-common with I/O threads",
    ["Linux", "etcd", "Go"],
    withIoThreads(node(CONFORMANCE)),
  ),
  step(
    "robustness",
    "etcd's checks of linearizability and watches under faults",
    ["Linux", "etcd", "Go"],
    node(ROBUSTNESS, "--rounds", "3"),
  ),
  step(
    "threads-robustness",
    "robustness with I/O threads",
    ["Linux", "etcd", "Go"],
    withIoThreads(node(ROBUSTNESS, "--rounds", "3")),
  ),
  step(
    "kubernetes-integration",
    "Kubernetes' own integration tests of its storage",
    ["root", "etcd", "Go"],
    suite("kubernetes-integration/kubernetes-integration"),
  ),
  step(
    "clients",
    "Go, Java, Python, Rust and Node clients",
    ["Linux", "Go", "mvn", "python3", "cargo"],
    node("test/conformance/clients/run.ts"),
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
    suite("real-networks/real-networks"),
  ),
  step("mixin", "etcd's alerts and dashboards on a real Prometheus", ["Linux", "Go"], suite("mixin/mixin")),
  step(
    "mixed-clusters",
    "Clusters with etcd or an earlier Kvorum lose their leader",
    ["root", "etcd", "git", "iptables"],
    suite("mixed-clusters/mixed-clusters"),
  ),
  step(
    "etcd-swap",
    "Members become Kvorum and etcd again under an API server",
    ["Linux", "etcd", "Kubernetes"],
    suite("etcd-swap/etcd-swap"),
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
    testFiles("test/package/systemd", "test/package/journal", "test/package/conversion-as-root"),
  ),
  step(
    "hosts",
    "A member works on odd hosts, beside etcd",
    ["root", "etcd", "strace"],
    testFiles("test/package/hosts"),
  ),
  step(
    "conversion-pasts",
    "Clusters with a past go to Kvorum and back",
    ["Linux", "etcd", "Go"],
    withRandomSeed(suite(CONVERSION, "--only", "pasts")),
  ),
  step(
    "conversion-torn-copy",
    "A copy of a running member's files is put back",
    ["Linux", "etcd"],
    withRandomSeed(suite(CONVERSION, "--only", "torn-copy")),
  ),
  step(
    "conversion-killed-etcd",
    "The data of a killed etcd converts",
    ["Linux", "etcd"],
    withRandomSeed(suite(CONVERSION, "--only", "killed-etcd")),
  ),
  step(
    "conversion-killed",
    "A conversion is killed at each step",
    ["Linux", "etcd", "strace"],
    suite(CONVERSION, "--only", "killed"),
  ),
  step(
    "conversion-full-disk",
    "A conversion's disk fills at each step",
    ["root", "etcd"],
    suite(CONVERSION, "--only", "full-disk"),
  ),
  step(
    "control-plane",
    "A Kubernetes control plane on members that are killed",
    ["Linux", "Kubernetes"],
    withRandomSeed(suite("control-plane/control-plane")),
  ),
  step(
    "control-plane-faults",
    "Controllers keep their leadership while members fail",
    ["root", "etcd", "Kubernetes", "iptables"],
    suite("control-plane/control-plane-faults"),
  ),
  step(
    "shared-control-planes",
    "One of two API servers fills its quota and floods",
    ["Linux", "Kubernetes"],
    suite("shared-control-planes/shared-control-planes"),
  ),
];
