import { spawnSync } from "node:child_process";
import { chmodSync, mkdtempSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseNumber, suiteCommand } from "../../test/support/harness/suite-command.ts";
import { Verdicts } from "../../test/support/harness/verdicts.ts";
import { serverBinary } from "../../test/support/members/server-binary.ts";
import { cacheFolder } from "../cache-folder.ts";
import { ETCD, etcdBinaries } from "../programs/etcd-binaries.ts";
import { repositoryRoot } from "../repository-root.ts";
import { writeAsEtcd36 } from "./suite-server.ts";

/**
 * `npm run verify -- robustness`: runs etcd's robustness suite against dist/bin/etcd. Clients write while members are
 * killed, partitioned and slowed down. Porcupine then checks linearizability, and a model checks every watch event.
 */
const SCENARIO_COUNT = 8;
/** The maximum number of retries for a scenario that was too slow to give a result. */
const MAX_RETRIES = 4;
/** The suite's error if the clients wrote too little. */
const TOO_FEW_WRITES = /Requiring minimal/;
/**
 * The suite's error if a fault was not triggered within a minute. Its black hole leaves some peer connections open, so a
 * follower can keep up and never need the snapshot that the suite waits for. The suite then abandons its clients'
 * reports, which makes all its later checks fail.
 */
const NOT_TRIGGERED = /failed triggering failpoint, err: .*(?:context deadline exceeded|DeadlineExceeded)/;

const ALL_SCENARIOS = "TestRobustnessExploratory";

const options = suiteCommand(
  "robustness",
  `Runs the ${String(SCENARIO_COUNT)} scenarios of etcd's robustness suite against dist/bin/etcd.`,
)
  .option("--rounds <n>", "runs of each scenario", parseNumber, 3)
  .option("--run <regex>", "only the tests that match", ALL_SCENARIOS)
  .parse()
  .opts<{ rounds: number; run: string }>();

const verdicts = new Verdicts();
await verdicts.conclude(run);

function run(): void {
  const [etcd] = serverBinary("kvorum").command;
  const folder = mkdtempSync(join(tmpdir(), "kvorum-robustness-"));
  writeAsEtcd36(join(folder, "etcd"), etcd);
  for (const name of ["etcdctl", "etcdutl"]) symlinkSync(join(etcdBinaries(), name), join(folder, name));
  // The suite calls this script with the data directory as its only argument, right after its last write. The pause
  // lets the member write its commit index, without which `dump-log` omits that write.
  const dump = join(folder, "dump-log");
  writeFileSync(dump, `#!/bin/sh\nsleep 1\nexec ${join(repositoryRoot, "dist/bin/kvorum")} dump-log "$1"\n`);
  chmodSync(dump, 0o755);
  const workFolder = join(cacheFolder(), "etcd-robustness");
  let runs = 0;
  const suite = (rounds: string, tests: string): readonly Scenario[] => {
    // Each run keeps its log, which alone tells a violation from a check that timed out.
    const logFile = join(folder, `run-${String(++runs)}.log`);
    spawnSync(join(repositoryRoot, "tools/etcd-suites/run-robustness.sh"), [folder, rounds, tests], {
      stdio: "inherit",
      env: { ...process.env, VERSION: ETCD, WORK: workFolder, LOG: logFile, ROBUSTNESS_DUMP_CMD: dump },
    });
    return parseScenarios(logFile);
  };
  const all = suite(String(options.rounds), options.run).map((scenario) =>
    retryWhileTooSlow(scenario, (name) => suite("1", name)[0]),
  );
  for (const { name, verdict, logFile } of all)
    verdicts.check(verdict === "passed", `${name}: ${verdict}${verdict === "passed" ? "" : `, see ${logFile}`}`);
  const expectedCount = options.run === ALL_SCENARIOS ? SCENARIO_COUNT * options.rounds : all.length;
  for (let index = all.length; index < expectedCount; index++)
    verdicts.check(false, `scenario ${String(index + 1)} of ${String(expectedCount)} gave a result`);
}

/** One scenario of a run. Other load on the machine can make it too slow for the suite to give a result. */
interface Scenario {
  readonly name: string;
  readonly verdict: "passed" | "failed" | "too slow";
  readonly logFile: string;
}

/**
 * Reruns a scenario while it is too slow, up to `MAX_RETRIES` times, and returns its last result. Real failures are not
 * retried.
 */
function retryWhileTooSlow(scenario: Scenario, rerun: (name: string) => Scenario | undefined): Scenario {
  let last = scenario;
  for (let retriesLeft = MAX_RETRIES; last.verdict === "too slow" && retriesLeft > 0; retriesLeft--) {
    console.log(`${last.name}: retrying, because it was too slow to give a result`);
    last = rerun(last.name) ?? { ...last, verdict: "failed" };
  }
  return last;
}

function parseScenarios(logFile: string): readonly Scenario[] {
  const log = readFileSync(logFile, "utf8");
  return Array.from(log.matchAll(/^ {4}--- (PASS|FAIL): (\S+)/gm), ([, verdict, name = ""]) => {
    if (verdict === "PASS") return { name, verdict: "passed", logFile };
    return { name, verdict: wasTooSlow(log, name) ? "too slow" : "failed", logFile };
  });
}

function wasTooSlow(log: string, name: string): boolean {
  const lines = findFailureLines(log, name);
  if (lines[0] === undefined) return false;
  if (NOT_TRIGGERED.test(lines[0])) return log.includes(`--- FAIL: ${name}/blackholePeerNetwork `);
  return lines.every((line) => TOO_FEW_WRITES.test(line));
}

/** Returns the messages of a scenario, except for its log output and its reports of network faults. */
function findFailureLines(log: string, name: string): readonly string[] {
  const sections = log.split(/^=== (?:RUN|NAME) +/m).filter((section) => section.startsWith(name));
  return sections.flatMap((section) =>
    section.split("\n").filter((line) => /^ +(?!logger|network)\w+\.go:\d+: /.test(line)),
  );
}
