import { node, step, testFiles, withoutEtcd, type Step } from "../step.ts";
import { PROCESS_NEEDS } from "./server.ts";

const PROCESS_FILES = [
  "test/integration/server/storage/age/reopening-crashes",
  "test/integration/server/storage/damage/detection",
  "test/integration/server/member/emergency/failed-entry",
  "test/integration/server/member/membership/concurrent-changes",
  "test/integration/operator/unapplied-entries",
  "test/integration/server/api/overload/large-effects",
  "test/integration/server/api/overload/leases",
  "test/integration/promises/",
  "test/integration/server/api/services/impaired-member",
  "test/integration/server/api/services/io-threads",
  "test/integration/server/process/start/wiped-data-dirs",
  "test/integration/server/cli/dev",
  "test/integration/operator/cli/",
  "test/integration/tools/",
];

/** These need only etcd 3.6, because a cold run has to build each release. */
const BESIDE_ETCD_FILES = [
  "test/external/server/state/auth/same-responses",
  "test/external/server/cli/etcdctl-comparison",
  "test/external/server/consensus/transport/real-etcd",
  "test/external/server/api/services/damaged-members",
  "test/external/server/api/services/leader-lost",
  "test/external/server/api/services/lock-election",
  "test/external/server/api/services/watch-history",
  "test/external/server/storage/snapshot/snapshot.test",
];

/** The parts of other steps that CI has time for. The other lists run the whole steps instead. */
export const CORE_STEPS: readonly Step[] = [
  step(
    "core-simulations",
    "The core of long-simulations",
    [],
    testFiles(
      "test/simulation/server/member/",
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
  step(
    "crash-short",
    "A short run of crash",
    ["Linux", "strace"],
    node("test/integration/server/storage/crash/crash.ts", "--kills", "12"),
  ),
  step(
    "catch-up-short",
    "A short run of catch-up",
    ["Linux"],
    node("test/integration/server/member/catch-up/catch-up.ts", "--keys", "20000", "--rounds", "0"),
  ),
  step(
    "fuzz-short",
    "A short run of fuzz",
    ["Linux"],
    node("test/integration/server/api/fuzz/fuzz.ts", "--cases", "10000"),
  ),
];
