import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Argument } from "commander";
import { suiteCommand } from "#/test/support/harness/suite-command.ts";
import { Verdicts } from "#/test/support/harness/verdicts.ts";
import type { SearchResult } from "./search-result.ts";
import { requireSpin, search } from "./spin.ts";

/** The macros of each exhaustive search, by model. The first search also runs once with each of the model's bugs. */
const SEARCHES: Readonly<Record<string, readonly (readonly string[])[]>> = {
  "early-commit": [
    ["MAX_TERM=3", "MAX_INDEX=2"],
    ["MAX_TERM=2", "MAX_INDEX=3"],
  ],
  // In the second search, a successor's election timeout is three quarters of its predecessor's.
  "lease-handover": [[], ["HANDOVER=3"]],
};

/** `npm run verify -- models`: checks the Promela models in this folder with spin. */
const command = suiteCommand(
  "models",
  `Visits every state of each model with spin, and checks that its rules hold. Then plants each of the model's bugs, and
checks that spin finds it.`,
)
  .addArgument(new Argument("[models...]", "only these models").choices(Object.keys(SEARCHES)))
  .parse();

const verdicts = new Verdicts();
await verdicts.conclude(() => {
  requireSpin();
  for (const [name, searches] of Object.entries(SEARCHES)) {
    if (command.args.length > 0 && !command.args.includes(name)) continue;
    for (const defines of searches) check(name, defines, "holds");
    for (const bug of bugsOf(name)) check(name, [...searches[0]!, bug], "violated");
  }
});

function check(name: string, defines: readonly string[], expected: "holds" | "violated"): void {
  const folder = mkdtempSync(join(tmpdir(), "kvorum-spin-"));
  const startMs = performance.now();
  const result = search({ model: pathOf(name), defines, isOptimized: expected === "holds" }, folder);
  const seconds = ((performance.now() - startMs) / 1000).toFixed(0);
  const title = [name, ...defines].join(" ");
  const isExpected = verdicts.check(result.kind === expected, `${title}: ${summaryOf(result)} (${seconds} s)`);
  if (isExpected || result.kind !== "violated") return rmSync(folder, { recursive: true });
  verdicts.report(`the assertion: ${result.assertion}`);
  verdicts.report(`to print the steps: cd ${folder} && ./pan -r`);
}

function pathOf(name: string): string {
  return join(import.meta.dirname, `${name}.pml`);
}

/** Returns the switches of a model's bugs, so that a new one needs no entry in a list. */
function bugsOf(name: string): ReadonlySet<string> {
  return new Set(readFileSync(pathOf(name), "utf8").match(/\bBUG_\w+/g));
}

function summaryOf(result: SearchResult): string {
  if (result.kind === "holds") return `the rules hold in all ${result.states} states`;
  return result.kind === "violated" ? "spin finds a violation" : `the search is incomplete: ${result.reason}`;
}
