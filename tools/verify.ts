import { join } from "node:path";
import { Command } from "commander";
import { parseNumber } from "../test/support/harness/suite-command.ts";
import { cacheFolder } from "./cache-folder.ts";
import { repositoryRoot } from "./repository-root.ts";
import { readMeasuredSeconds } from "./verify/measured-seconds.ts";
import { runDirectly } from "./verify/run-directly.ts";
import { runSteps } from "./verify/run-steps.ts";
import type { Step } from "./verify/step.ts";
import { stepsTable } from "./verify/steps-table.ts";
import { ON_DEMAND_STEPS } from "./verify/steps/on-demand.ts";
import { findStep, resultNames, STEPS, LISTS } from "./verify/lists.ts";
import { resultsTable } from "./verify/results-table.ts";
import { isNamedBy, selectSteps } from "./verify/select-steps.ts";
import { appendResult, commitsSince, countingResults, currentConditions, readResults } from "./verify/step-results.ts";

const RESULTS_FILE = join(cacheFolder(), "step-results.jsonl");

interface Flags {
  readonly list?: true;
  readonly status?: true;
  readonly since?: string;
  readonly skip?: string;
  readonly budget?: number;
}

const program = new Command("npm run verify --")
  .description(
    `Runs test steps, and records each result in ${RESULTS_FILE}. A long list leaves out the steps that have passed on HEAD.`,
  )
  .argument("[names...]", `a list (${Object.keys(LISTS).join(", ")}), or steps; scenarios/NAME is one scenario`)
  .option("--list", "list each step's purpose, needs and duration")
  .option("--status", "print the latest result of each step, and run nothing")
  .option("--since <commit>", "leave out the steps that have passed on this commit or a later one")
  .option("--skip <steps>", "leave out these steps, separated by commas")
  .option("--budget <seconds>", "repeat each seeded step with new seeds for this long", parseNumber)
  .addHelpText(
    "after",
    "\nAny other argument after one step goes to its program, in place of the step's own: npm run verify -- crash --help",
  )
  .action(async (names: readonly string[], flags: Flags) => {
    const [first = "all", ...others] = names;
    const list = Object.entries(LISTS).find(([name]) => name === first)?.[1];
    const [steps, named] = list ? [list, others] : [STEPS, names];
    const shown = names.length === 0 ? STEPS : steps.filter(({ name }) => named.length === 0 || named.includes(name));
    if (flags.list) console.log(stepsTable(shown, readMeasuredSeconds()));
    else await runList(steps, named, flags);
  });

const [firstName = "", ...ownArgs] = process.argv.slice(2);
const firstStep = findStep(firstName);
if (firstStep && isDirectRun(firstStep, ownArgs[0])) runDirectly([...firstStep.program, ...ownArgs], [firstStep]);
else await program.parseAsync();

function isDirectRun(step: Step, next: string | undefined): boolean {
  if (ON_DEMAND_STEPS.includes(step)) return true;
  if (next === undefined || STEPS.some(({ name }) => isNamedBy(name, next))) return false;
  // Vitest would take a misspelt step for one more filter, and it has no --list.
  if (step.program.includes("vitest") && (next === "--list" || !next.startsWith("-"))) return false;
  return next === "--list" || !program.options.some(({ long }) => long === next.split("=")[0]);
}

async function runList(all: readonly Step[], named: readonly string[], flags: Flags): Promise<void> {
  const skipped = flags.skip?.split(",") ?? [];
  const steps = all.map((step) => ({ step: withBudget(step, flags.budget), names: resultNames(step) }));
  const names = steps.flatMap((step) => step.names);
  const unknown = [...named, ...skipped].find((argument) => !names.some((name) => isNamedBy(argument, name)));
  if (unknown !== undefined) program.error(`There is no step "${unknown}": see --list.`);
  const chosen = names
    .filter((name) => named.length === 0 || named.some((argument) => isNamedBy(argument, name)))
    .filter((name) => !skipped.some((argument) => isNamedBy(argument, name)));
  const setUps = all.flatMap(({ name, isSetUp }) => (isSetUp ? [name] : []));
  const tests = chosen.filter((name) => !setUps.includes(name));
  if (flags.status) return console.log(resultsTable(tests, readResults(RESULTS_FILE)));
  const conditions = currentConditions(repositoryRoot, process.env);
  const resumes = all !== LISTS.ci && named.length === 0 && !conditions.isModified;
  const since = flags.since ?? (resumes ? "HEAD" : undefined);
  const passed = since === undefined ? [] : passedSince(since, tests, conditions.switches);
  if (passed.length > 0)
    console.log(`${String(passed.length)} of ${String(tests.length)} steps have passed already: see --status.`);
  const selected = selectSteps(steps, (name) => chosen.includes(name) && !passed.includes(name));
  await runSteps(selected, (outcome) => {
    // A result that may mix two versions of the code must not count for either.
    const now = currentConditions(repositoryRoot, process.env);
    const isModified = conditions.isModified || now.isModified || now.commit !== conditions.commit;
    appendResult(RESULTS_FILE, { ...outcome, ...conditions, isModified, endedAt: new Date().toISOString() });
  });
}

function passedSince(since: string, names: readonly string[], switches: string): readonly string[] {
  try {
    const results = countingResults(readResults(RESULTS_FILE), commitsSince(repositoryRoot, since), switches);
    return names.filter((name) => results.get(name)?.failed === 0);
  } catch (error) {
    return program.error((error as Error).message);
  }
}

function withBudget(step: Step, budgetSeconds: number | undefined): Step {
  return step.budgetSeconds === undefined || budgetSeconds === undefined ? step : { ...step, budgetSeconds };
}
