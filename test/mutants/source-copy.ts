import { spawn } from "node:child_process";
import { once } from "node:events";
import { cpSync, existsSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, matchesGlob } from "node:path";
import { repositoryRoot } from "../../tools/repository-root.ts";
import { LONG_SIMULATIONS } from "../../tools/verify/suites.ts";
import { mutate, type Mutant } from "./mutant.ts";
import { outcomeOf, type TestOutcome, type VitestReport } from "./test-outcome.ts";

const TIERS_CONFIG = "vitest.tiers.config.ts";
const COPIED = [
  "server",
  "operator",
  "test",
  "tools",
  "charts",
  "package.json",
  "tsconfig.json",
  "vitest.config.ts",
  TIERS_CONFIG,
];
/** Ends a run in which a mutant loops forever. Vitest's own timeout cannot interrupt a synchronous loop. */
const MAX_RUN_MS = 40 * 60_000;

/** A temporary copy of the sources, so that a mutant never touches the working tree. */
export class SourceCopy {
  readonly #root = mkdtempSync(join(tmpdir(), "kvorum-mutants-"));
  /** The process group of the current run. */
  #group: number | undefined;

  constructor() {
    const options = { recursive: true, filter: (path: string) => !path.endsWith("tools/site/node_modules") };
    for (const path of COPIED) cpSync(join(repositoryRoot, path), join(this.#root, path), options);
    symlinkSync(join(repositoryRoot, "node_modules"), join(this.#root, "node_modules"));
  }

  /** Runs a mutant's tests with its patch applied. */
  async testMutant(mutant: Mutant): Promise<TestOutcome> {
    const path = join(this.#root, mutant.file);
    const source = readFileSync(path, "utf8");
    writeFileSync(path, mutate(source, mutant));
    try {
      return await this.test(mutant.tests);
    } finally {
      writeFileSync(path, source);
    }
  }

  /** Runs the tests in a file or folder, up to the first failure. */
  async test(tests: string): Promise<TestOutcome> {
    const reportPath = join(this.#root, "report.json");
    rmSync(reportPath, { force: true });
    const vitest = join(repositoryRoot, "node_modules/vitest/vitest.mjs");
    const options = ["--bail=1", "--maxWorkers=1", "--no-cache", "--reporter=json", `--outputFile=${reportPath}`];
    if (LONG_SIMULATIONS.some((pattern) => matchesGlob(tests, pattern))) options.push(`--config=${TIERS_CONFIG}`);
    const child = spawn(process.execPath, [vitest, "run", ...options, tests], {
      cwd: this.#root,
      stdio: "ignore",
      detached: true,
    });
    this.#group = child.pid;
    const timer = setTimeout(() => this.#killRun(), MAX_RUN_MS);
    const [code, signal] = await once(child, "exit").finally(() => clearTimeout(timer));
    this.#group = undefined;
    if (!existsSync(reportPath)) return { kind: "broken", reason: `vitest ended with ${signal ?? code} and no report` };
    return outcomeOf(JSON.parse(readFileSync(reportPath, "utf8")) as VitestReport, code === 0);
  }

  /** Ends the current run and deletes the copy. */
  remove(): void {
    this.#killRun();
    rmSync(this.#root, { recursive: true, force: true });
  }

  #killRun(): void {
    if (this.#group !== undefined) process.kill(-this.#group, "SIGKILL");
  }
}
