import { suiteCommand } from "#/test/support/harness/suite-command.ts";
import { Verdicts } from "#/test/support/harness/verdicts.ts";
import { mutate, type Mutant } from "./mutant.ts";
import { MUTANTS } from "./mutants.ts";
import { SourceCopy } from "./source-copy.ts";
import { outcomeOf, type TestOutcome } from "./test-outcome.ts";

/** Ends a run in which a mutant loops forever. Vitest's own timeout cannot interrupt a synchronous loop. */
const MAX_RUN_MS = 40 * 60_000;

/** `npm run verify -- mutants`: checks that the tests notice each bug in `test/simulation/mutants/lists`. */
const command = suiteCommand(
  "mutants",
  `Plants one bug at a time in a temporary copy of the sources, and checks that a test fails. The same tests must first pass
without any bug.`,
)
  .argument("[filters...]", "only the mutants whose name or file contains one of these")
  .option("--tests <path>", "run this file or folder instead of each mutant's own tests")
  .parse();

const verdicts = new Verdicts();
await verdicts.conclude(run);

async function run(): Promise<void> {
  const mutants = selectMutants(command.args, command.opts<{ tests?: string }>().tests);
  const startMs = performance.now();
  const copy = new SourceCopy();
  for (const [tests, group] of Map.groupBy(mutants, (mutant) => mutant.tests)) {
    const unpatched = await test(copy, tests);
    if (!verdicts.check(unpatched.kind === "passed", `${tests} without a mutant: ${summaryOf(unpatched)}`)) continue;
    for (const mutant of group) {
      const source = copy.read(mutant.file);
      const edit = { file: mutant.file, start: 0, end: source.length, replace: mutate(source, mutant) };
      const outcome = await copy.withEdits([edit], () => test(copy, tests));
      verdicts.check(outcome.kind === "failed", `${mutant.name}: ${summaryOf(outcome)}`);
      if (outcome.kind === "failed") verdicts.report(outcome.error);
      if (outcome.kind === "passed") verdicts.report(`no test checks this rule of ${mutant.file}: ${mutant.rule}`);
    }
  }
  verdicts.report(`${mutants.length} mutants in ${((performance.now() - startMs) / 1000).toFixed(0)} s`);
}

async function test(copy: SourceCopy, tests: string): Promise<TestOutcome> {
  const { exit, report } = await copy.vitest(["--bail=1", tests], MAX_RUN_MS);
  return report ? outcomeOf(report, exit === 0) : { kind: "broken", reason: `vitest ended with ${exit} and no report` };
}

function selectMutants(filters: readonly string[], tests: string | undefined): readonly Mutant[] {
  const unknown = filters.find((filter) => !MUTANTS.some((mutant) => matches(mutant, filter)));
  if (unknown !== undefined) command.error(`No mutant's name or file contains "${unknown}".`);
  const selected = MUTANTS.filter((mutant) => filters.length === 0 || filters.some((text) => matches(mutant, text)));
  return tests === undefined ? selected : selected.map((mutant) => ({ ...mutant, tests }));
}

function matches({ name, file }: Mutant, filter: string): boolean {
  return name.includes(filter) || file.includes(filter);
}

function summaryOf(outcome: TestOutcome): string {
  if (outcome.kind === "passed") return `all ${outcome.count} tests pass`;
  return outcome.kind === "failed" ? `fails "${outcome.test}"` : `the run is broken: ${outcome.reason}`;
}
