import { spawn } from "node:child_process";
import { join } from "node:path";
import { JobError } from "../job/job-error.ts";

/** How many characters are kept from the end of a program's output. */
const OUTPUT_TAIL_LENGTH = 8192;

/**
 * The remedy for every out-of-memory failure in a rehearsal, which is a test restore of a backup in a throwaway Job.
 */
export const MEMORY_ADVICE = "raise the memory limit in the cluster's spec.resources";

/** The exit status and output of a program. */
export interface ProcessExit {
  readonly code: number | null;
  readonly signal: NodeJS.Signals | null;
  /** The end of its output. */
  readonly output: string;
}

/**
 * A running Kvorum program. Each step of a rehearsal is a separate process, so that its memory is released before the
 * next step starts.
 */
export interface RehearsalProcess {
  readonly exited: Promise<ProcessExit>;
  kill(): void;
}

/** Starts a program from `folder`, and forwards its output to the log. */
export function startRehearsalProcess(
  folder: string,
  name: string,
  args: readonly string[],
  log: (line: string) => void,
): RehearsalProcess {
  const child = spawn(join(folder, name), args, { stdio: ["ignore", "pipe", "pipe"] });
  let output = "";
  for (const stream of [child.stdout, child.stderr]) {
    stream.setEncoding("utf8").on("data", (text: string) => {
      output = (output + text).slice(-OUTPUT_TAIL_LENGTH);
      log(text.trimEnd());
    });
  }
  const exited = new Promise<ProcessExit>((resolve, reject) => {
    child.once("error", reject).once("close", (code, signal) => resolve({ code, signal, output }));
  });
  return { exited, kill: () => void child.kill("SIGKILL") };
}

/** Returns the last line that a program printed. */
export function lastLine({ output }: ProcessExit): string {
  return output.trimEnd().split("\n").at(-1) ?? "";
}

/**
 * Returns the error for a step that exited unexpectedly. SIGKILL counts as out of memory, because with cgroup v1 the
 * kernel kills only the largest process of a container that exceeds its limit.
 */
export function stepFailure(step: string, exit: ProcessExit): JobError {
  if (exit.signal === "SIGKILL" || /heap out of memory|does not fit in memory/.test(exit.output))
    return new JobError("OutOfMemory", `${step} ran out of memory: ${MEMORY_ADVICE}`);
  return new JobError(
    "MemberFailed",
    `${step} ended with ${exit.signal ?? `exit code ${String(exit.code)}`}: ${lastLine(exit)}`,
  );
}
