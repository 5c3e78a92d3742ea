import { spawn } from "node:child_process";
import { once } from "node:events";
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  realpathSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { repositoryRoot } from "#/tools/repository-root.ts";
import type { VitestReport } from "./test-outcome.ts";

const LINKED = ["node_modules", "dist"];

/** Replaces a range of a file. */
export interface Edit {
  readonly file: string;
  readonly start: number;
  readonly end: number;
  readonly replace: string;
}

/** Applies edits that do not overlap. Insertions at one place keep their order. */
export function applyEdits(source: string, edits: readonly Edit[]): string {
  let [result, offset] = ["", 0];
  for (const { start, end, replace } of edits.toSorted((a, b) => a.start - b.start)) {
    result += source.slice(offset, start) + replace;
    offset = end;
  }
  return result + source.slice(offset);
}

/** A temporary copy of the sources, so that a mutant never touches the working tree. It ends with the process. */
export class SourceCopy {
  readonly #folder = realpathSync(mkdtempSync(join(tmpdir(), "kvorum-mutants-")));
  readonly root = join(this.#folder, "s");
  /** The process group of the current run. */
  #group: number | undefined;

  constructor() {
    process.on("exit", () => {
      this.#killRun();
      rmSync(this.#folder, { recursive: true, force: true, maxRetries: 3 });
    });
    for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => process.exit(1));
    cpSync(repositoryRoot, this.root, {
      recursive: true,
      filter: (path) => ![...LINKED, ".git"].includes(basename(path)),
    });
    for (const name of LINKED) symlinkSync(join(repositoryRoot, name), join(this.root, name));
  }

  read(file: string): string {
    return readFileSync(join(this.root, file), "utf8");
  }

  /** Applies edits for as long as `work` runs. */
  async withEdits<T>(edits: readonly Edit[], work: () => Promise<T>): Promise<T> {
    const files = Array.from(
      Map.groupBy(edits, ({ file }) => file),
      ([file, own]) => ({ path: join(this.root, file), source: this.read(file), own }),
    );
    for (const { path, source, own } of files) writeFileSync(path, applyEdits(source, own));
    try {
      return await work();
    } finally {
      for (const { path, source } of files) writeFileSync(path, source);
    }
  }

  /** Runs Vitest with one file at a time. There is no report if it was killed. */
  async vitest(
    args: readonly string[],
    limitMs: number,
  ): Promise<{ readonly exit: number | string; readonly report?: VitestReport }> {
    const reportPath = join(this.#folder, "report.json");
    rmSync(reportPath, { force: true });
    const cache = ["--fsModuleCache", `--fsModuleCachePath=${join(this.#folder, "modules")}`];
    const options = ["--maxWorkers=1", ...cache, "--reporter=json", `--outputFile=${reportPath}`];
    const exit = await this.node(["node_modules/vitest/vitest.mjs", "run", ...options, ...args], limitMs);
    return { exit, report: existsSync(reportPath) ? JSON.parse(readFileSync(reportPath, "utf8")) : undefined };
  }

  /** Runs Node, and returns its exit code or signal. It leaves no process and no temporary file behind. */
  async node(args: readonly string[], limitMs: number): Promise<number | string> {
    const TMPDIR = join(this.#folder, "t");
    rmSync(TMPDIR, { recursive: true, force: true, maxRetries: 3 });
    mkdirSync(TMPDIR);
    // The tests get their fixed seed, as in `.ci/run`.
    const env = { ...process.env, TMPDIR, KVORUM_SEED: undefined, NODE_COMPILE_CACHE: join(this.#folder, "compiled") };
    const child = spawn(process.execPath, args, { cwd: this.root, env, stdio: "ignore", detached: true });
    this.#group = child.pid;
    const timer = setTimeout(() => this.#killRun(), limitMs);
    const [code, signal] = await once(child, "exit").finally(() => clearTimeout(timer));
    this.#killRun();
    return signal ?? code;
  }

  #killRun(): void {
    try {
      if (this.#group !== undefined) process.kill(-this.#group, "SIGKILL");
    } catch (error) {
      if (error.code !== "ESRCH") throw error;
    }
    this.#group = undefined;
  }
}
