import type { Need } from "../needs.ts";
import {
  bench,
  search,
  step,
  suite,
  testFiles,
  unitFiles,
  withEnv,
  withIoThreads,
  withLongCases,
  withoutEtcd,
  withRandomSeed,
  type Step,
} from "../step.ts";

/** What the files of `test/integration` need between them. */
export const PROCESS_NEEDS: readonly Need[] = ["Linux", "curl", "openssl", "ss", "ps", "strace", "python3"];

/** The tests of Kvorum's own processes. */
export const SERVER_STEPS: readonly Step[] = [
  step(
    "processes",
    "Real members and commands on loopback",
    PROCESS_NEEDS,
    withoutEtcd(testFiles("test/integration/")),
  ),
  step("permits", "The bootstrap protocol of the operator's pods", ["Linux"], suite("permits/permits")),
  step("membership", "Scaling and replacement under load", ["Linux"], suite("membership/membership")),
  step(
    "crash",
    "Members that are killed under load lose no write",
    ["Linux", "strace"],
    search(suite("crash/crash", "--kills", "24")),
  ),
  step(
    "crash-long",
    "The same with 200 kills in one cluster",
    ["Linux", "strace"],
    withRandomSeed(suite("crash/crash", "--kills", "200")),
  ),
  step(
    "crash-large-values",
    "Members with value files are killed under load",
    ["Linux", "strace"],
    search(suite("crash/crash", "--kills", "40", "--rate", "200", "--large-values")),
  ),
  step(
    "restart-loop",
    "A member that is killed again and again catches up",
    ["Linux"],
    search(suite("crash/restart-loop", "--kills", "20")),
  ),
  step(
    "standstills",
    "Paused members lose no write, lease or lock",
    ["Linux"],
    search(suite("process-pauses/process-pauses", "--seconds", "100")),
  ),
  step(
    "random-damage",
    "Randomly damaged data is never served",
    ["Linux"],
    search(withLongCases(testFiles("random-damage"))),
  ),
  step(
    "store-copy",
    "A copy of a busy member's store restores, or is refused",
    ["Linux"],
    suite("store-copy/store-copy"),
  ),
  step(
    "migration",
    "A migration survives kill -9 and a full disk",
    ["root", "git"],
    withRandomSeed(suite("migration/migration")),
  ),
  step(
    "catch-up",
    "A follower installs a snapshot under writes",
    ["Linux"],
    suite("catch-up/catch-up", "--keys", "1000000"),
  ),
  step("absence", "A follower that was away catches up from the log", ["Linux"], suite("catch-up/absence")),
  step(
    "troubleshooting",
    "The troubleshooting page's commands show each error's cause",
    ["Linux", "etcd", "curl", "openssl", "strace"],
    suite("troubleshooting/troubleshooting"),
  ),
  step("fuzz", "Malformed input neither crashes nor changes a member", ["Linux"], suite("fuzz/fuzz")),
  step(
    "hang-ups",
    "Clients that hang up after every byte",
    ["Linux"],
    withEnv("KVORUM_HANG_UPS=all", testFiles("hang-ups")),
  ),
  step("soak", "Memory, files and CPU time do not grow with age", ["Linux", "etcd"], suite("soak/soak")),
  step(
    "memory-limit",
    "A member whose index fills its memory recovers",
    ["root", "cgroup v1"],
    suite("memory-limit/memory-limit"),
  ),
  step(
    "memory-mixes",
    "Mixed loads neither kill a member nor cut off its clients",
    ["root", "cgroup v1"],
    suite("memory-mixes/memory-mixes"),
  ),
  step("top-quiz", "top names a hidden cause of slowness", ["root", "strace"], suite("top-quiz/top-quiz")),
  step(
    "full-disk",
    "A member on a full disk exits cleanly and recovers",
    ["root", "etcd"],
    suite("full-disk/full-disk"),
  ),
  step(
    "full-promotion",
    "A promotion on a full volume changes nothing",
    ["root"],
    testFiles("test/package/full-promotion"),
  ),
  step(
    "foreign-data-dir",
    "etcdutl as root leaves the files to their owner",
    ["root"],
    testFiles("test/package/foreign-data-dir"),
  ),
  step(
    "mild-faults",
    "Faults that etcd rides out fail no call",
    ["root", "etcd", "Go", "iptables"],
    bench("faults", "--mild"),
  ),
  step("threads-tls", "The TLS unit tests with I/O threads", [], withIoThreads(unitFiles("test/unit/host/"))),
  step(
    "threads-processes",
    "Tests of real members with I/O threads",
    [...PROCESS_NEEDS, "etcd"],
    withIoThreads(
      testFiles("integration/host/", "integration/overload/", "integration/services/", "gateway/", "auth/"),
    ),
  ),
  step(
    "threads-memory-limit",
    "memory-limit with I/O threads",
    ["root", "cgroup v1"],
    withIoThreads(suite("memory-limit/memory-limit")),
  ),
  step(
    "threads-mild-faults",
    "mild-faults with I/O threads",
    ["root", "etcd", "Go", "iptables"],
    bench("faults", "--mild", "--flags=--io-threads=2"),
  ),
];
