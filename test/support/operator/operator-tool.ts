import { spawn, type ChildProcess } from "node:child_process";
import { join } from "node:path";
import { parseJobResult, type JobResult } from "#/operator/types/jobs/job-result.ts";
import { processMemory, type ProcessMemory } from "../processes/process-stats.ts";

const SAMPLE_MS = 20;
const running = new Set<ChildProcess>();
process.on("exit", () => {
  for (const child of running) child.kill("SIGKILL");
});

/** The result of a `kvorum-operator` command. */
export interface OperatorToolResult {
  readonly exitCode: number | null;
  readonly result: JobResult | undefined;
  readonly lines: readonly string[];
  /** The highest resident memory that was sampled, in bytes. `anonymousMax` excludes file-backed pages. */
  readonly rssMax: number;
  readonly anonymousMax: number;
}

export interface OperatorToolOptions {
  /** Called for each output line as it arrives. It can kill the process to simulate a power failure. */
  readonly onLine?: (line: string, kill: () => void) => void;
}

/** Runs a `kvorum-operator` command from source, as a Job's pod does. */
export function operatorTool(args: readonly string[], options: OperatorToolOptions = {}): Promise<OperatorToolResult> {
  const main = join(import.meta.dirname, "../../../operator/cli/main.ts");
  const child = spawn(process.execPath, ["--no-warnings", main, ...args], {
    stdio: ["ignore", "pipe", "inherit"],
    env: withoutAwsVariables(process.env),
  });
  running.add(child);
  let [rssMax, anonymousMax] = [0, 0];
  const sampling = setInterval(() => {
    const { rss, anonymous } = memoryOf(child.pid);
    rssMax = Math.max(rssMax, rss);
    anonymousMax = Math.max(anonymousMax, anonymous);
  }, SAMPLE_MS);
  const lines: string[] = [];
  let rest = "";
  child.stdout.on("data", (chunk: Buffer) => {
    const parts = (rest + chunk.toString()).split("\n");
    rest = parts.pop() ?? "";
    for (const line of parts) {
      lines.push(line);
      options.onLine?.(line, () => child.kill("SIGKILL"));
    }
  });
  return new Promise((resolve) => {
    child.once("close", (exitCode) => {
      clearInterval(sampling);
      running.delete(child);
      resolve({ exitCode, result: parseJobResult(lines.at(-1)), lines, rssMax, anonymousMax });
    });
  });
}

/** Removes the `AWS_` variables, so that this machine's credentials cannot leak into a test. */
function withoutAwsVariables(environment: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
  return Object.fromEntries(Object.entries(environment).filter(([name]) => !name.startsWith("AWS_")));
}

function memoryOf(pid: number | undefined): ProcessMemory {
  try {
    if (pid !== undefined) return processMemory(pid);
  } catch {
    // The process has just exited.
  }
  return { rss: 0, anonymous: 0 };
}
