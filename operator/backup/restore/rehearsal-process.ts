import { spawn } from "node:child_process";
import { join } from "node:path";
import { JobError } from "../job/job-error.ts";

/** How much of a program's output is kept. */
const TAIL_LENGTH = 8192;

/** The remedy for every lack of memory in a rehearsal. */
export const MEMORY_ADVICE = "raise the memory limit in the cluster's spec.resources";

/** How a program ended. */
export interface ProcessExit {
  readonly code: number | null;
  readonly signal: NodeJS.Signals | null;
  /** The end of its output. */
  readonly output: string;
}

/** One of Kvorum's programs, running. Each step of a rehearsal is a process, so that none keeps memory from the next. */
export interface RehearsalProcess {
  readonly exited: Promise<ProcessExit>;
  kill(): void;
}

/** Starts a program from `folder`, and passes its output on to the log. */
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
      output = (output + text).slice(-TAIL_LENGTH);
      log(text.trimEnd());
    });
  }
  const exited = new Promise<ProcessExit>((resolve, reject) => {
    child.once("error", reject).once("close", (code, signal) => resolve({ code, signal, output }));
  });
  return { exited, kill: () => void child.kill("SIGKILL") };
}

/** The last line that a program printed. */
export function lastLine({ output }: ProcessExit): string {
  return output.trimEnd().split("\n").at(-1) ?? "";
}

/** Why a step ended early. With cgroup v1, the kernel kills only the largest process of a container that is out of memory. */
export function stepFailure(step: string, exit: ProcessExit): JobError {
  if (exit.signal === "SIGKILL" || /heap out of memory|does not fit in memory/.test(exit.output))
    return new JobError("OutOfMemory", `${step} ran out of memory: ${MEMORY_ADVICE}`);
  return new JobError(
    "MemberFailed",
    `${step} ended with ${exit.signal ?? `exit code ${String(exit.code)}`}: ${lastLine(exit)}`,
  );
}
