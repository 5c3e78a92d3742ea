import { execFile, type PromiseWithChild } from "node:child_process";
import { promisify } from "node:util";

const exitController = new AbortController();
// Abort the programs first, because they must stop writing before other exit handlers remove their folders.
process.prependListener("exit", () => exitController.abort());

/** Runs a program, and stops it when `signal` is aborted or this process exits. */
export function runProgram(
  [program = "", ...args]: readonly string[],
  signal: AbortSignal = exitController.signal,
): PromiseWithChild<{ stdout: string }> {
  return promisify(execFile)(program, args, { signal: AbortSignal.any([signal, exitController.signal]) });
}
