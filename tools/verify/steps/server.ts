import type { Need } from "../needs.ts";
import {
  bench,
  search,
  step,
  node,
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

const THREAD_FILES = ["api/", "security/", "observability/", "process/reuse-port", "process/notify-ready"]
  .map((path) => `test/integration/server/${path}`)
  .concat("api/gateway/", "state/auth/");

/** The tests of Kvorum's own processes. */
export const SERVER_STEPS: readonly Step[] = [
  step(
    "processes",
    "Real members and commands on loopback",
    PROCESS_NEEDS,
    withoutEtcd(testFiles(...["server", "operator", "promises", "tools"].map((name) => `test/integration/${name}/`))),
  ),
  step(
    "permits",
    "The bootstrap protocol of the operator's pods",
    ["Linux"],
    node("test/integration/server/process/permits.ts"),
  ),
  step(
    "membership",
    "Scaling and replacement under load",
    ["Linux"],
    node("test/integration/server/member/membership/membership.ts"),
  ),
  step(
    "crash",
    "Members that are killed under load lose no write",
    ["Linux", "strace"],
    search(node("test/integration/server/storage/crash/crash.ts", "--kills", "24")),
  ),
  step(
    "crash-long",
    "The same with 200 kills in one cluster",
    ["Linux", "strace"],
    withRandomSeed(node("test/integration/server/storage/crash/crash.ts", "--kills", "200")),
  ),
  step(
    "crash-large-values",
    "Members with value files are killed under load",
    ["Linux", "strace"],
    search(node("test/integration/server/storage/crash/crash.ts", "--kills", "40", "--rate", "200", "--large-values")),
  ),
  step(
    "restart-loop",
    "A member that is killed again and again catches up",
    ["Linux"],
    search(node("test/integration/server/storage/crash/restart-loop.ts", "--kills", "20")),
  ),
  step(
    "standstills",
    "Paused members lose no write, lease or lock",
    ["Linux"],
    search(node("test/integration/server/consensus/process-pauses/process-pauses.ts", "--seconds", "100")),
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
    node("test/integration/server/storage/store-copy.ts"),
  ),
  step(
    "migration",
    "A migration survives kill -9 and a full disk",
    ["root", "git"],
    withRandomSeed(node("test/privileged/server/storage/migration.ts")),
  ),
  step(
    "catch-up",
    "A follower installs a snapshot under writes",
    ["Linux"],
    node("test/integration/server/member/catch-up/catch-up.ts", "--keys", "1000000"),
  ),
  step(
    "absence",
    "A follower that was away catches up from the log",
    ["Linux"],
    node("test/integration/server/member/catch-up/absence.ts"),
  ),
  step(
    "troubleshooting",
    "The troubleshooting page's commands show each error's cause",
    ["Linux", "etcd", "curl", "openssl", "strace"],
    node("test/external/docs/troubleshooting/troubleshooting.ts"),
  ),
  step(
    "fuzz",
    "Malformed input neither crashes nor changes a member",
    ["Linux"],
    node("test/integration/server/api/fuzz/fuzz.ts"),
  ),
  step(
    "hang-ups",
    "Clients that hang up after every byte",
    ["Linux"],
    withEnv("KVORUM_HANG_UPS=all", testFiles("hang-ups")),
  ),
  step(
    "soak",
    "Memory, files and CPU time do not grow with age",
    ["Linux", "etcd"],
    node("test/external/soak/soak.ts"),
  ),
  step(
    "memory-limit",
    "A member whose index fills its memory recovers",
    ["root", "cgroup v1"],
    node("test/privileged/server/lib/memory/memory-limit.ts"),
  ),
  step(
    "memory-mixes",
    "Mixed loads neither kill a member nor cut off its clients",
    ["root", "cgroup v1"],
    node("test/privileged/server/lib/memory/memory-mixes/memory-mixes.ts"),
  ),
  step(
    "top-quiz",
    "top names a hidden cause of slowness",
    ["root", "strace"],
    node("test/privileged/server/cli/top-quiz/top-quiz.ts"),
  ),
  step(
    "full-disk",
    "A member on a full disk exits cleanly and recovers",
    ["root", "etcd"],
    node("test/privileged/server/storage/full-disk/full-disk.ts"),
  ),
  step(
    "full-promotion",
    "A promotion on a full volume changes nothing",
    ["root"],
    testFiles("test/privileged/server/member/full-promotion"),
  ),
  step(
    "foreign-data-dir",
    "etcdutl as root leaves the files to their owner",
    ["root"],
    testFiles("test/privileged/server/cli/foreign-data-dir"),
  ),
  step(
    "mild-faults",
    "Faults that etcd rides out fail no call",
    ["root", "etcd", "Go", "iptables"],
    bench("faults", "--mild"),
  ),
  step(
    "threads-tls",
    "The TLS unit tests with I/O threads",
    [],
    withIoThreads(unitFiles("test/unit/server/security/")),
  ),
  step(
    "threads-processes",
    "Tests of real members with I/O threads",
    [...PROCESS_NEEDS, "etcd"],
    withIoThreads(testFiles(...THREAD_FILES)),
  ),
  step(
    "threads-memory-limit",
    "memory-limit with I/O threads",
    ["root", "cgroup v1"],
    withIoThreads(node("test/privileged/server/lib/memory/memory-limit.ts")),
  ),
  step(
    "threads-mild-faults",
    "mild-faults with I/O threads",
    ["root", "etcd", "Go", "iptables"],
    bench("faults", "--mild", "--flags=--io-threads=2"),
  ),
];
