import { BASELINE_COMMIT } from "../baseline-commit.ts";
import type { Need } from "../needs.ts";
import { bench, node, scenarioStep, step, testFiles, unitFiles, withEnv, type Step } from "../step.ts";

const BENCH_NEEDS: readonly Need[] = ["idle CPUs", "Linux", "etcd", "Go"];
const JUDGE_TIME = "KVORUM_JUDGE_TIME=1";

/** The steps whose purpose is a time or a rate, which a shared machine cannot measure. */
export const TIMED_STEPS: readonly Step[] = [
  step(
    "timed",
    "Tests that limit real time",
    ["idle CPUs", "Linux", "etcd"],
    withEnv(JUDGE_TIME, testFiles("test/bench/", "removals", "paused-leader", "gateway-silence")),
  ),
  step(
    "timed-unit",
    "The figures of the unit tests",
    ["idle CPUs"],
    withEnv(JUDGE_TIME, unitFiles("services/watch/watch-stream", "client/client.test")),
  ),
  step(
    "conversion-large",
    "The time and memory of a large conversion",
    ["idle CPUs", "root", "etcd"],
    withEnv(JUDGE_TIME, node("test/external/server/member/conversion/conversion.ts", "--only", "large")),
  ),
  step(
    "event-loop",
    "Expensive work delays the event loop little",
    ["idle CPUs", "Linux"],
    node("test/bench/server/api/latency/event-loop.ts"),
  ),
  step(
    "heartbeats",
    "Expensive work delays heartbeats little",
    ["idle CPUs", "Linux"],
    node("test/bench/server/consensus/heartbeats/heartbeats.ts"),
  ),
  step(
    "cost",
    "Expensive requests delay other clients little",
    ["idle CPUs", "Linux", "etcd"],
    node("test/bench/server/api/cost/cost.ts"),
  ),
  step(
    "gateway-cost",
    "The latency, memory and CPU time of etcd gateway",
    BENCH_NEEDS,
    node("test/bench/gateway-cost.ts"),
  ),
  step(
    "login-time",
    "A login on a busy host, beside etcd",
    ["idle CPUs", "Linux", "etcd"],
    node("test/bench/server/api/latency/login-time.ts"),
  ),
  step(
    "reopen-time",
    "The wait of calls while a store of 3 GB reopens",
    ["idle CPUs", "Linux", "Go"],
    node("test/bench/server/api/latency/reopen-time.ts"),
  ),
  step(
    "list-times",
    "A large Kubernetes list, beside etcd",
    ["idle CPUs", "Linux", "etcd", "Kubernetes"],
    node("test/bench/server/api/latency/list-times.ts"),
  ),
  step(
    "archive",
    "The cost of archiving, and the time of a restore",
    ["idle CPUs", "Linux", "etcd"],
    node("test/bench/archive.ts"),
  ),
  scenarioStep("large-store", "An update, a drain and a restore with 5 GB", "idle CPUs"),
  scenarioStep("large-failover", "A failover with 3 GB", "idle CPUs"),
  step(
    "bench-production",
    "Large data, beside etcd and the baseline commit",
    ["idle CPUs", "Linux", "etcd", "Go", "git"],
    bench("production", "--also", BASELINE_COMMIT),
  ),
  step(
    "bench-steady",
    "A steady load, beside etcd and the baseline commit",
    ["idle CPUs", "Linux", "etcd", "Go", "git"],
    bench("steady", "--also", BASELINE_COMMIT),
  ),
  step(
    "bench-control-plane",
    "A Kubernetes control plane, beside etcd",
    ["idle CPUs", "Linux", "etcd", "Kubernetes"],
    bench("control-plane"),
  ),
  step("bench-replicated", "The cost of replication, beside etcd", BENCH_NEEDS, bench("replicated")),
  step(
    "bench-faults",
    "What clients see of each fault, beside etcd",
    ["idle CPUs", "root", "etcd", "Go", "iptables"],
    bench("faults"),
  ),
  step("bench-crowd", "Many clients at once, beside etcd", BENCH_NEEDS, bench("crowd")),
  step("bench-cores", "The gain from more cores, beside etcd", BENCH_NEEDS, bench("cores")),
  step(
    "bench-features",
    "Every feature through every interface, beside etcd",
    ["idle CPUs", "Linux", "etcd", "Go", "Kubernetes"],
    bench("features"),
  ),
  step(
    "threads-bench-faults",
    "bench-faults with I/O threads",
    ["idle CPUs", "root", "etcd", "Go", "iptables"],
    bench("faults", "--flags=--io-threads=2"),
  ),
  step("threads-bench-crowd", "bench-crowd with I/O threads", BENCH_NEEDS, bench("crowd", "--flags=--io-threads=2")),
];
