import { join } from "node:path";
import { cacheFolder } from "#/tools/cache-folder.ts";
import { KUBERNETES_MINOR } from "#/tools/kubernetes/binaries.ts";
import { serverOption, suiteCommand } from "#/test/support/harness/suite-command.ts";
import { Verdicts } from "#/test/support/harness/verdicts.ts";
import { serverBinary, type ServerBinary } from "#/test/support/members/server-binary.ts";
import { judge, RESULTS, type Result } from "./judge.ts";
import { TestPackage } from "./test-package.ts";

/** The packages that depend most on the store. */
const PACKAGES = ["etcd", "garbagecollector", "controlplane", "apiserver"];
const LOG_FOLDER = join(cacheFolder(), "kubernetes-integration");

const options = suiteCommand(
  "kubernetes-integration",
  `Builds and runs Kubernetes' own integration tests, each on a new server in an empty network namespace. A test that
fails is repeated on etcd, and fails the run unless it fails there too. A test counts as passed only if it wrote to the
server. KVORUM_KUBERNETES selects the release. The logs are kept in ${LOG_FOLDER}.`,
)
  .option("--packages <names>", "folders of Kubernetes' test/integration, separated by commas", PACKAGES.join(","))
  .option("--run <regex>", "only the top-level tests that match", ".")
  .addOption(serverOption())
  .parse()
  .opts<{ packages: string; run: string; server: string }>();

const verdicts = new Verdicts();
await verdicts.conclude(async () => {
  const server = serverBinary(options.server);
  const summaries: string[] = [];
  for (const name of options.packages.split(",")) summaries.push(await runPackage(name, server));
  for (const summary of summaries) verdicts.report(summary);
});

/** Runs the chosen tests of a package, and returns a line with their counts. */
async function runPackage(name: string, server: ServerBinary): Promise<string> {
  const testPackage = new TestPackage(name);
  const startMs = performance.now();
  const tests = await testPackage.list(options.run, server, logFile(name, "list", server));
  console.log(`${name} of Kubernetes ${KUBERNETES_MINOR} on ${server.name}: ${String(tests.length)} tests`);
  const results: Result[] = [];
  for (const [index, test] of tests.entries()) {
    const { result, details } = await runTest(testPackage, name, test, server);
    const line = `${name} ${String(index + 1)}/${String(tests.length)} ${test}: ${result} (${details})`;
    if (result === "passed" || result === "failed") verdicts.check(result === "passed", line);
    else verdicts.report(line);
    results.push(result);
  }
  const counts = RESULTS.map((kind) => `${String(results.filter((result) => result === kind).length)} ${kind}`);
  return `${name}: ${counts.join(", ")} (${elapsed(startMs)})`;
}

async function runTest(
  testPackage: TestPackage,
  name: string,
  test: string,
  server: ServerBinary,
): Promise<{ readonly result: Result; readonly details: string }> {
  const startMs = performance.now();
  const log = logFile(name, test, server);
  const run = await testPackage.run(test, server, log);
  const details = `${elapsed(startMs)}, ${String(run.writes)} writes${run.isPassed ? "" : `, see ${log}`}`;
  if (run.isPassed || !server.isKvorum) return { result: judge(test, run, undefined), details };
  verdicts.report(`${test} failed, so it is repeated on etcd`);
  const etcd = serverBinary("etcd");
  return { result: judge(test, run, await testPackage.run(test, etcd, logFile(name, test, etcd))), details };
}

function logFile(name: string, test: string, server: ServerBinary): string {
  return join(LOG_FOLDER, name, `${test}.${server.isKvorum ? "kvorum" : "etcd"}.log`);
}

function elapsed(startMs: number): string {
  return `${((performance.now() - startMs) / 1000).toFixed(0)} s`;
}
