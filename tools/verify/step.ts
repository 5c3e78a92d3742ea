import { join } from "node:path";
import { cacheFolder } from "../cache-folder.ts";
import type { Need } from "./needs.ts";
import { LONGER_PROJECT } from "./test-files.ts";

/** The time for a seeded search in the nightly list. */
const SEARCH_SECONDS = 120;

/** What a step runs. */
export interface Invocation {
  /** The command line without `args`. A user's own arguments follow it. */
  readonly program: readonly string[];
  readonly args: readonly string[];
  /**
   * Set if each run gets a new seed. The command runs once, and then with further seeds while another run fits into this
   * time. No run reads the budget, so its seed repeats it on a machine of any speed.
   */
  readonly budgetSeconds?: number;
  /** The step runs the test files whose paths contain one of these. */
  readonly filters?: readonly string[];
}

/** One entry of `npm run verify -- --list`. Its program leaves a report, as `step-report.ts` describes. */
export interface Step extends Invocation {
  readonly name: string;
  readonly purpose: string;
  readonly needs: readonly Need[];
  /** Whether the step only prepares later steps. Such a step is counted only if it fails. */
  readonly isSetUp?: boolean;
  /**
   * Set if the step runs scenarios that are recorded singly. `flag` selects them by a list with commas. Without `names`,
   * the step has every scenario that has no step of its own.
   */
  readonly parts?: { readonly flag: string; readonly names?: readonly string[] };
}

/** Returns an entry of the list. */
export function step(name: string, purpose: string, needs: readonly Need[], invocation: Invocation): Step {
  return { name, purpose, needs, ...invocation };
}

/** Returns the step of a scenario that has one of its own. */
export function scenarioStep(id: string, purpose: string, ...needs: readonly Need[]): Step {
  return step(id, purpose, [...needs, "root", "Kubernetes"], node("test/e2e/run.ts", "--scenario", id));
}

/** Returns the whole command line. */
export function commandOf({ program, args }: Invocation, seed?: string): readonly string[] {
  return [...(seed === undefined ? [] : ["env", `KVORUM_SEED=${seed}`]), ...program, ...args];
}

/** Runs a program, by its path from the repository's root. */
export function node(path: string, ...args: readonly string[]): Invocation {
  return { program: ["node", path], args };
}

/** Runs a benchmark. It saves its results in the cache, because a pass counts only in a clean tree. */
export function bench(name: string, ...args: readonly string[]): Invocation {
  return { program: ["node", "test/bench/bench.ts", name, `--out=${join(cacheFolder(), "bench-results")}`], args };
}

/** Runs test files that a plain `npm test` omits. */
export function testFiles(...filters: readonly string[]): Invocation {
  return { ...vitest(LONGER_PROJECT, filters), filters };
}

/** Runs test files of a plain `npm test`. */
export function unitFiles(...filters: readonly string[]): Invocation {
  return vitest(`!${LONGER_PROJECT}`, filters);
}

function vitest(project: string, filters: readonly string[]): Invocation {
  return { program: ["vitest", "run", `--project=${project}`, ...filters], args: [] };
}

/** Sets an environment variable, given as `NAME=VALUE`. */
export function withEnv(setting: string, invocation: Invocation): Invocation {
  return { ...invocation, program: ["env", setting, ...invocation.program] };
}

/** Runs once, with a new seed. */
export function withRandomSeed(invocation: Invocation): Invocation {
  return { ...invocation, budgetSeconds: 0 };
}

/** Repeats a short run with new seeds. */
export function search(invocation: Invocation): Invocation {
  return { ...invocation, budgetSeconds: SEARCH_SECONDS };
}

/** Selects the longer cases of the randomized tests that have two sizes. */
export function withLongCases(invocation: Invocation): Invocation {
  return withEnv("KVORUM_LONG_CASES=1", invocation);
}

/** Gives the members I/O threads. */
export function withIoThreads(invocation: Invocation): Invocation {
  return withEnv("KVORUM_IO_THREADS=2", invocation);
}

/** Makes a test that needs etcd's programs fail, even if another step has fetched them. */
export function withoutEtcd(invocation: Invocation): Invocation {
  return withEnv("KVORUM_ETCD_BIN=/nonexistent", invocation);
}
