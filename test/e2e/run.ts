import { errorChainMessages } from "#/tools/error-chain-messages.ts";
import {
  addedWorkers,
  deleteWorker,
  down,
  kubeconfigPath,
  loadImage,
  runningStore,
  up,
} from "#/tools/kubernetes/cluster.ts";
import { KVORUM_IMAGE } from "#/tools/kubernetes/image.ts";
import { suiteCommand } from "../support/harness/suite-command.ts";
import { Verdicts } from "../support/harness/verdicts.ts";
import { collectDiagnostics } from "./harness/collect-diagnostics.ts";
import { KubeReader } from "./harness/kube-reader.ts";
import { OperatorDeployment } from "./harness/operator-deployment.ts";
import type { Scenario } from "./harness/scenario.ts";
import { TestCase, type TestEnvironment } from "./harness/test-case.ts";
import { addWorkers, removeWorkers, reviveWorkers } from "./harness/workers.ts";
import { loadScenarios, MAIN_IDS } from "./scenarios.ts";

const values = suiteCommand(
  "e2e",
  `Tests the operator on a local throwaway Kubernetes (requires root and Linux). Each scenario runs in its own namespace,
while a background observer writes, watches and polls the members, and checks the invariants I1 to I7 at the end.
Kubernetes is shut down afterward, unless it was already running.`,
)
  .option(
    "--all",
    `every scenario without a step of its own in verify; otherwise the main ones (${MAIN_IDS.join(", ")})`,
    false,
  )
  .option("--scenario <id,…>", "only these scenarios", (ids: string, earlier?: string[]) => [
    ...(earlier ?? []),
    ...ids.split(","),
  ])
  .option(
    "--plain",
    "clusters without TLS and authentication, unless the scenario configures them; the Go clients need TLS",
    false,
  )
  .option("--keep", "keep the namespaces, and the cluster", false)
  .option("--installed", "use the image and the operator that are already installed", false)
  .option("--image-from <folder>", "build the image from another checkout, which must not change during the build")
  .option("--list", "list the scenarios of --all", false)
  .parse()
  .opts();

const scenarios = await loadScenarios();
const listed = [...scenarios].filter(([, { hasOwnStep }]) => !hasOwnStep);
if (values.list) {
  for (const [id, { title }] of listed) console.log(`${id.padEnd(21)} ${title}`);
  process.exit(0);
}

const wasClusterRunning = runningStore() !== undefined;
const verdicts = new Verdicts();
await verdicts.conclude(async () => {
  const selected = selectScenarios();
  const environment = await prepare().catch((error: unknown) => {
    // Scenarios that could not run count as failed.
    for (const [id, { title }] of selected) verdicts.check(false, `${id}: ${title} did not run`);
    throw error;
  });
  for (const [id, scenario] of selected)
    await verdicts.part(id, (part) => runScenario(environment, id, scenario, part));
  environment.reader.close();
  if (!wasClusterRunning && !values.keep) await down();
});

function selectScenarios(): readonly (readonly [id: string, scenario: Scenario])[] {
  const ids = (values.scenario ?? []).filter((id) => id !== "");
  if (ids.length === 0 && values.all) return listed;
  return (ids.length > 0 ? ids : MAIN_IDS).map((id) => {
    const scenario = scenarios.get(id);
    if (!scenario) throw new Error(`there is no scenario ${id}: see --list`);
    return [id, scenario];
  });
}

async function prepare(): Promise<TestEnvironment> {
  const startMs = performance.now();
  await up();
  for (const worker of addedWorkers()) await deleteWorker(worker);
  const reader = await KubeReader.open(kubeconfigPath);
  const operator = new OperatorDeployment(reader);
  const image = values.installed ? KVORUM_IMAGE : await install(operator);
  console.log(`the cluster runs and the operator is installed (${secondsSince(startMs)} s)`);
  return { reader, operator, image, isPlain: values.plain };
}

async function install(operator: OperatorDeployment): Promise<string> {
  const folder = values.imageFrom;
  const image = await loadImage(folder === undefined ? {} : { folder });
  await operator.install(image);
  return image;
}

async function runScenario(
  environment: TestEnvironment,
  id: string,
  { title, needsS3 = false, needsWorkers = false, run }: Scenario,
  part: Verdicts,
): Promise<void> {
  console.log(`\n${id}: ${title}`);
  const test = new TestCase(environment, `e2e-${id}`, part);
  try {
    await test.open();
    if (needsS3) await test.startS3();
    if (needsWorkers) await addWorkers(environment.operator);
    await run(test);
    await test.checkAllInvariants();
    const forbidden = await environment.operator.forbiddenCalls(test.namespace);
    test.check(forbidden.length === 0, ["the chart's Role allowed every call", ...forbidden].join("; "));
  } catch (error) {
    test.check(false, `the scenario ran to completion: ${formatError(error)}`);
  }
  if (part.hasFailed) console.log(await collectDiagnostics(test.namespace, environment.operator).catch(String));
  // The collected observations are still informative if the scenario failed partway.
  await test
    .checkAllInvariants()
    .catch((error: unknown) => test.check(false, `the observer checked the invariants: ${formatError(error)}`));
  await test.close();
  if (values.keep) return;
  if (needsWorkers) await reviveWorkers();
  await test.remove();
  if (needsWorkers) await removeWorkers(environment.operator);
}

function secondsSince(sinceMs: number): string {
  return ((performance.now() - sinceMs) / 1000).toFixed(0);
}

function formatError(error: unknown): string {
  return errorChainMessages(error).join("\n    because: ");
}
