import { execFileSync, spawnSync } from "node:child_process";
import { appendFileSync, existsSync, mkdirSync, readFileSync } from "node:fs";
import { dirname } from "node:path";

/** The result of one step, or of one of its parts, such as an end-to-end scenario. */
export interface Outcome {
  /** The step's name, or `STEP/PART`. */
  readonly name: string;
  readonly passed: number;
  readonly failed: number;
  readonly seconds: number;
  /** The measured figures that missed their targets. They do not fail the step. */
  readonly missed: readonly string[];
}

/** The code and the settings that a step ran with. */
export interface Conditions {
  readonly commit: string;
  /** Whether the working tree differed from the commit. */
  readonly isModified: boolean;
  /** The `KVORUM_*` variables of the environment, which change what a step tests. */
  readonly switches: string;
}

export interface StepResult extends Outcome, Conditions {
  readonly endedAt: string;
}

/** Returns the conditions of a run that starts now in this checkout. */
export function currentConditions(root: string, env: NodeJS.ProcessEnv): Conditions {
  const git = (...args: readonly string[]): string => execFileSync("git", args, { cwd: root, encoding: "utf8" }).trim();
  const switches = Object.entries(env)
    .filter(([name]) => name.startsWith("KVORUM_"))
    .map(([name, value = ""]) => `${name}=${value}`)
    .toSorted()
    .join(" ");
  // A source archive has no history, so none of its results can be reused.
  if (!existsSync(`${root}/.git`)) return { commit: "none", isModified: true, switches };
  return { commit: git("rev-parse", "HEAD"), isModified: git("status", "--porcelain") !== "", switches };
}

/** Returns HEAD and its ancestors back to `since`, which is included. Throws unless `since` is one of them. */
export function commitsSince(root: string, since: string): ReadonlySet<string> {
  const git = (...args: readonly string[]) => spawnSync("git", args, { cwd: root, encoding: "utf8" });
  const first = git("rev-parse", "--verify", "--end-of-options", `${since}^{commit}`).stdout.trim();
  if (first === "" || git("merge-base", "--is-ancestor", first, "HEAD").status !== 0)
    throw new Error(`--since ${since} is neither HEAD nor one of its ancestors: see git log`);
  return new Set([first, ...git("rev-list", "--ancestry-path", `${first}..HEAD`).stdout.split("\n")]);
}

/** Appends a result as one line, so that runs in several terminals can share the file. */
export function appendResult(file: string, result: StepResult): void {
  mkdirSync(dirname(file), { recursive: true });
  // The leading newline separates this result from a line that a killed run left unfinished.
  appendFileSync(file, `\n${JSON.stringify(result)}`);
}

/** Reads all results, oldest first. */
export function readResults(file: string): readonly StepResult[] {
  const lines = existsSync(file) ? readFileSync(file, "utf8").split("\n") : [];
  return lines.flatMap((line) => {
    try {
      return [JSON.parse(line) as StepResult];
    } catch {
      return [];
    }
  });
}

/**
 * Returns the latest result of each step among those that count: the step ran on one of the commits without changes to
 * it, and with the same switches.
 */
export function countingResults(
  results: readonly StepResult[],
  commits: ReadonlySet<string>,
  switches: string,
): ReadonlyMap<string, StepResult> {
  const counting = results.filter(
    (result) => commits.has(result.commit) && !result.isModified && result.switches === switches,
  );
  return new Map(counting.map((result) => [result.name, result]));
}
