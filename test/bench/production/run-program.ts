import { execFile, type PromiseWithChild } from "node:child_process";
import { promisify } from "node:util";

const exitController = new AbortController();
// Programs must stop writing before other handlers remove their folders.
process.prependListener("exit", () => exitController.abort());

/** Runs a program that is stopped on `signal`, or when this process exits. */
export function runProgram(
  [program = "", ...args]: readonly string[],
  signal: AbortSignal = exitController.signal,
): PromiseWithChild<{ stdout: string }> {
  return promisify(execFile)(program, args, { signal: AbortSignal.any([signal, exitController.signal]) });
}
