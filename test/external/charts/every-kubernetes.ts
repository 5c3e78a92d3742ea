import { spawnSync } from "node:child_process";
import { mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fetchPrebuiltBinaries } from "#/tools/programs/go-binaries.ts";
import {
  KUBERNETES_MINOR,
  KUBERNETES_MINORS,
  kubernetesModule,
  NEWEST_KUBERNETES_MINOR,
} from "#/tools/kubernetes/binaries.ts";
import { runningStore } from "#/tools/kubernetes/running-store.ts";
import { repositoryRoot } from "#/tools/repository-root.ts";
import { formatCounts, readReport } from "#/tools/verify/step-report.ts";
import { OLDEST_KUBERNETES } from "#/test/support/kubernetes/oldest-kubernetes.ts";
import { suiteCommand } from "#/test/support/harness/suite-command.ts";
import { Verdicts } from "#/test/support/harness/verdicts.ts";

const values = suiteCommand(
  "every-kubernetes",
  `Checks that real API servers accept the chart and its examples: the oldest Kubernetes that the chart claims
(${OLDEST_KUBERNETES}), and KVORUM_KUBERNETES or the newest.`,
)
  .option(
    "--all",
    "Check every supported minor version that needs no build, the oldest and the newest. Also validate the CRDs and the operator's objects on each, and run a backup and a restore end to end on the oldest (needs root).",
    false,
  )
  .parse()
  .opts();

const CHART = "test/external/charts/chart.ts";

const verdicts = new Verdicts();
await verdicts.conclude(() => {
  if (values.all) checkAll();
  else for (const minor of new Set([OLDEST_KUBERNETES, KUBERNETES_MINOR])) run(minor, CHART);
  return Promise.resolve();
});

function checkAll(): void {
  for (const minor of KUBERNETES_MINORS) {
    const isRequired = minor === OLDEST_KUBERNETES || minor === NEWEST_KUBERNETES_MINOR;
    if (!isRequired && !fetchPrebuiltBinaries(kubernetesModule(minor))) {
      console.log(`skip Kubernetes ${minor}: neither a download nor conda-forge has it`);
      continue;
    }
    run(minor, CHART);
    run(minor, "test/external/crds/crd-validation.ts");
  }
  // The scenario would reuse a Kubernetes cluster that is already running, even one of another version.
  if (verdicts.check(runningStore() === undefined, "no other throwaway Kubernetes is running"))
    run(OLDEST_KUBERNETES, "test/e2e/run.ts", "--scenario=backup");
}

/** Runs a test script against the given Kubernetes minor version. Prints the script's full output only if it fails. */
function run(minor: string, ...args: readonly string[]): void {
  const startMs = performance.now();
  using folder = mkdtempDisposableSync(join(tmpdir(), "kvorum-step-"));
  const reportFile = join(folder.path, "report.jsonl");
  const { status, stdout } = spawnSync(process.execPath, args, {
    cwd: repositoryRoot,
    env: { ...process.env, KVORUM_KUBERNETES: minor, KVORUM_TEST_REPORT: reportFile },
    stdio: ["ignore", "pipe", "inherit"],
    encoding: "utf8",
    maxBuffer: 64 << 20,
  });
  if (status !== 0) console.log(stdout);
  const { total } = readReport(reportFile);
  const outcome = `${total ? formatCounts(total) : "no report"}, ${((performance.now() - startMs) / 1000).toFixed(0)} s`;
  verdicts.check(status === 0 && total?.failed === 0, `Kubernetes ${minor}: ${args.join(" ")} (${outcome})`);
}
