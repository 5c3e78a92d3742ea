import { existsSync, mkdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { firstNode, stateFolder } from "./layout.ts";
import { runInMachine } from "./machine.ts";
import { pollUntil } from "./poll-until.ts";

/** A program of the cluster, with its name and command line. */
export interface Program {
  readonly name: string;
  readonly command: readonly string[];
}

const STOP_TIMEOUT_MS = 60_000;
const pidFolder = join(stateFolder, "pid");
/**
 * Runs a program in its own session with all output redirected to a log, so that it outlives the process that starts
 * it.
 */
const START_SCRIPT = 'log=$1; pid=$2; shift 2; setsid "$@" >>"$log" 2>&1 </dev/null & echo $! >"$pid"';

/** Starts a program inside the "machine", which is the set of Linux namespaces that a node runs in. */
export function startProgram({ name, command }: Program, node = firstNode): void {
  mkdirSync(join(node.folder, "pid"), { recursive: true });
  runInMachine(node, "sh", "-c", START_SCRIPT, "sh", logFile(name, node), join(node.folder, "pid", name), ...command);
}

/**
 * Checks whether the program is running. Its PID is valid only in the machine's PID namespace, and is assumed not to
 * have been reused there.
 */
export function isRunning(name: string): boolean {
  const pid = readPid(name);
  return pid !== undefined && sendSignal(pid, "0");
}

/** Stops a program with SIGTERM or SIGKILL, and waits until it has exited. */
export async function stopProgram(name: string, signalName: "TERM" | "KILL" = "TERM"): Promise<void> {
  const pid = readPid(name);
  if (pid === undefined || !sendSignal(pid, signalName)) return;
  await pollUntil(`${name} exits`, STOP_TIMEOUT_MS, () => (sendSignal(pid, "0") ? undefined : true));
}

/** Returns the path of a program's log. */
export function logFile(name: string, node = firstNode): string {
  return join(node.folder, "log", `${name}.log`);
}

function readPid(name: string): number | undefined {
  const file = join(pidFolder, name);
  return existsSync(file) ? Number(readFileSync(file, "utf8")) : undefined;
}

function sendSignal(pid: number, name: string): boolean {
  try {
    runInMachine(firstNode, "sh", "-c", 'kill "-$0" "$1"', name, String(pid));
    return true;
  } catch {
    return false;
  }
}
