import { parseNumber, seedOption, suiteCommand } from "#/test/support/harness/suite-command.ts";
import { Verdicts } from "#/test/support/harness/verdicts.ts";
import { drawSample, GUARDED_MODULES, guardedSites, mutantsOf, type GeneratedMutant } from "./generated/draw-sample.ts";
import type { Site } from "./generated/find-sites.ts";
import { Judge } from "./generated/judge.ts";
import { measureCoverage } from "./generated/measure-coverage.ts";
import { SourceCopy } from "./source-copy.ts";

const command = suiteCommand(
  "mutant-sample",
  `Measures which tests of .ci/run reach each part of the code that guards data and access, and lists the functions that none
calls. Then plants a random sample of generated bugs, and lists those that no test catches. Neither list fails the run.`,
)
  .argument("[mutants...]", "in place of a sample, the mutants with these IDs, or those of a FILE or a FILE:LINE")
  .addOption(seedOption("selects the sample"))
  .option("--size <n>", "the number of mutants; 0 measures only the coverage", parseNumber, 150)
  .option("--jobs <n>", "the number of runs at a time", parseNumber, 2)
  .option("--reuse", "keep the last coverage of the test files that have not changed", false)
  .option("--closest", "run only each mutant's closest tests, which is quick but overstates the survivors", false)
  .parse();
const options = command.opts();

const verdicts = new Verdicts();
await verdicts.conclude(run);

async function run(): Promise<void> {
  const sites = guardedSites();
  const all = mutantsOf(sites);
  const mutants = command.args.length > 0 ? named(all, command.args) : drawSample(all, options.size, options.seed);
  const copies = Array.from({ length: Math.max(1, options.jobs) }, () => new SourceCopy());
  const { tests, failed } = await measureCoverage(copies, sites, options.reuse);
  verdicts.check(
    failed.length === 0,
    `${tests.length} tests pass without a mutant${failed.map((name) => `, but not ${name}`).join("")}`,
  );
  const isReached = (site: Site): boolean => tests.some((test) => test.sites.has(site.id));
  const functions = sites.filter(({ isFunction }) => isFunction);
  const uncalled = functions.filter((site) => !isReached(site));
  for (const { file, line } of uncalled) verdicts.report(`never called: ${file}:${line}`);
  verdicts.report(`the tests call ${functions.length - uncalled.length} of ${functions.length} functions`);
  if (mutants.length === 0) return;

  verdicts.report(`planting ${mutants.length} of ${all.length} mutants`);
  const judge = new Judge(tests, sites, (mutant, reason) => verdicts.report(`caught ${nameOf(mutant)}: ${reason}`));
  await judge.tryClosestTests(copies, mutants);
  if (!options.closest) await judge.tryAllTests(copies, mutants);
  for (const mutant of mutants.filter((candidate) => !judge.caught.has(candidate))) {
    const text = mutant.site.text.replaceAll(/\s+/g, " ").slice(0, 160);
    verdicts.report(`survived ${nameOf(mutant)}${isReached(mutant.site) ? "" : ", which no test reaches"}: ${text}`);
  }
  for (const folder of [...GUARDED_MODULES, ""]) {
    const own = mutants.filter(({ site }) => site.file.startsWith(folder));
    const caught = own.filter((mutant) => judge.caught.has(mutant));
    if (own.length > 0) verdicts.report(`${folder || "in all"}: the tests catch ${caught.length} of ${own.length}`);
  }
}

function named(all: readonly GeneratedMutant[], names: readonly string[]): readonly GeneratedMutant[] {
  const unknown = names.find((name) => !all.some((mutant) => namesOf(mutant).includes(name)));
  if (unknown !== undefined)
    command.error(
      `There is no mutant "${unknown}". Its code may have changed, or lie outside ${GUARDED_MODULES.join(", ")}.`,
    );
  return all.filter((mutant) => namesOf(mutant).some((name) => names.includes(name)));
}

function namesOf({ id, site }: GeneratedMutant): readonly string[] {
  return [id, site.file, `${site.file}:${site.line}`];
}

function nameOf({ id, kind, site }: GeneratedMutant): string {
  return `${id} ${site.file}:${site.line} (${kind})`;
}
