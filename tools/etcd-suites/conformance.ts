import { spawnSync } from "node:child_process";
import {
  copyFileSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Option } from "commander";
import { suiteCommand } from "../../test/support/harness/suite-command.ts";
import { Verdicts } from "../../test/support/harness/verdicts.ts";
import { cacheFolder } from "../cache-folder.ts";
import { ETCD, etcd37, etcdBinaries, etcdSource, etcdWithV2, NEWER_ETCD } from "../programs/etcd-binaries.ts";
import { repositoryRoot } from "../repository-root.ts";
import { parseSkipList, skipRegex, skipsWithoutReason, type Skipped } from "./skip-list.ts";
import { parseSuiteOutcomes, type SuiteOutcomes } from "./suite-outcomes.ts";
import { writeAsEtcd36 } from "./suite-server.ts";

/**
 * `npm run verify -- conformance`: runs etcd's own black-box suites against dist/bin/etcd. Three
 * files in test/external/server/etcd-suites control a run:
 *
 * - etcd-SUITE.txt lists the cases that must pass. The run fails if one of them fails or is missing.
 * - etcd-SUITE-skip.txt excludes the cases that only etcd's own binary can pass, each with a reason.
 * - etcd-SUITE-self-skip.txt lists the cases that the suite skips by itself, each with a reason. Any other skip fails
 *   the run.
 */
const SUITES = ["common", "e2e", "common-3.7", "e2e-3.7"] as const;
type Suite = (typeof SUITES)[number];

const options = suiteCommand(
  "conformance",
  "Runs one of etcd's suites, and compares the results with test/external/server/etcd-suites/etcd-SUITE.txt.",
)
  .addOption(new Option("--suite <name>", "the suite").choices(SUITES).default("common"))
  .option("--run <regex>", "only the tests that match; the results are then not compared with the list", ".")
  .option("--bin <folder>", "the folder of the etcd to test", join(repositoryRoot, "dist/bin"))
  .option("--record", "write the list of the cases that passed, unless one failed or was skipped without a reason")
  .parse()
  .opts<{ suite: Suite; run: string; bin: string; record?: true }>();

const verdicts = new Verdicts();
await verdicts.conclude(() => run(options.suite));

function run(suite: Suite): void {
  if (!existsSync(join(options.bin, "etcd")))
    throw new Error(`no ${join(options.bin, "etcd")}: run "npm run build" first`);
  const skipped = skipList(`${suite}-skip`);
  const folder = createBinFolder(suite);
  const workFolder = join(cacheFolder(), "etcd-suite");
  mkdirSync(workFolder, { recursive: true });
  if (suite.startsWith("e2e")) prepareE2eSources(workFolder);
  const log = join(workFolder, `${suite}.jsonl`);
  const skip = skipRegex(skipped);
  const { status } = spawnSync(join(repositoryRoot, "tools/etcd-suites/run-etcd-suite.sh"), [folder, options.run], {
    stdio: "inherit",
    env: {
      ...process.env,
      ...(suite.endsWith("-3.7")
        ? { SUITE: suite.replace("-3.7", ""), VERSION: NEWER_ETCD }
        : { SUITE: suite, VERSION: ETCD }),
      WORK: workFolder,
      LOG: log,
      ...(skip !== undefined && { SKIP: skip }),
    },
  });
  rmSync(folder, { recursive: true });
  // The suite could not run, so the log may be from an earlier run.
  if (status === 2) throw new Error("the suite could not run: see the output above");
  for (const { pattern, reason } of skipped) console.log(`left out ${pattern}: ${reason}`);
  checkOutcomes(suite, parseSuiteOutcomes(readFileSync(log, "utf8")));
}

function skipList(name: `${Suite}-${"skip" | "self-skip"}`): readonly Skipped[] {
  const file = join(repositoryRoot, `test/external/server/etcd-suites/etcd-${name}.txt`);
  return existsSync(file) ? parseSkipList(readFileSync(file, "utf8")) : [];
}

/**
 * Creates a temporary folder with Kvorum's server, Kvorum's etcdutl (which reads the data directories) and etcd's
 * etcdctl. For the e2e suites, it also contains the previous etcd release.
 */
function createBinFolder(suite: Suite): string {
  const folder = mkdtempSync(join(tmpdir(), "kvorum-suite-"));
  const reference = etcdBinaries();
  const etcdutlFolder = existsSync(join(options.bin, "etcdutl")) ? options.bin : reference;
  if (suite.endsWith("-3.7")) {
    symlinkSync(join(options.bin, "etcd"), join(folder, "etcd"));
    symlinkSync(etcd37("etcdctl"), join(folder, "etcdctl"));
  } else {
    writeAsEtcd36(join(folder, "etcd"), join(options.bin, "etcd"));
    symlinkSync(join(reference, "etcdctl"), join(folder, "etcdctl"));
  }
  symlinkSync(join(etcdutlFolder, "etcdutl"), join(folder, "etcdutl"));
  if (suite === "e2e") symlinkSync(etcdWithV2(), join(folder, "etcd-last-release"));
  if (suite === "e2e-3.7") symlinkSync(join(reference, "etcd"), join(folder, "etcd-last-release"));
  return folder;
}

/**
 * Prepares for the e2e test that starts etcd with its sample configuration file. That file is not in the tests' Go
 * module, so this copies it. The test leaves a data directory among the sources, so this removes the one from an
 * earlier run.
 */
function prepareE2eSources(workFolder: string): void {
  copyFileSync(join(etcdSource(), "etcd.conf.yml.sample"), join(workFolder, "etcd.conf.yml.sample"));
  for (const version of readdirSync(workFolder).filter((name) => name.startsWith("tests-"))) {
    rmSync(join(workFolder, version, "e2e/default.etcd"), { recursive: true, force: true });
  }
}

function checkOutcomes(suite: Suite, { leaves }: SuiteOutcomes): void {
  const list = join(repositoryRoot, `test/external/server/etcd-suites/etcd-${suite}.txt`);
  const passed = [...leaves.keys()].filter((name) => leaves.get(name) === "pass");
  const failed = [...leaves.keys()].filter((name) => !["pass", "skip"].includes(String(leaves.get(name))));
  // A failed case leaks goroutines, which makes the suite skip most of the later cases.
  const unexplained = skipsWithoutReason({ leaves }, skipList(`${suite}-self-skip`));
  if (options.record && failed.length + unexplained.length > 0)
    throw new Error(
      `the list was not updated, because these cases did not pass: ${[...failed, ...unexplained].join(", ")}`,
    );
  if (options.record) writeFileSync(list, `${passed.join("\n")}\n`);
  const expected =
    options.run === "."
      ? readFileSync(list, "utf8").trim().split("\n")
      : [...leaves.keys()].filter((name) => leaves.get(name) !== "skip");
  for (const name of expected) verdicts.check(leaves.get(name) === "pass", `${name}: ${leaves.get(name) ?? "missing"}`);
  const isUnlisted = (name: string): boolean => !expected.includes(name) && leaves.get(name) !== "skip";
  for (const name of leaves.keys()) if (isUnlisted(name)) console.log(`UNLISTED ${name}: ${String(leaves.get(name))}`);
  for (const name of unexplained)
    verdicts.check(false, `${name}: etcd-${suite}-self-skip.txt lists no reason for this skip`);
}
