import { spawn, type ChildProcess } from "node:child_process";
import { closeSync, openSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { kubernetesBinary } from "../../../tools/kubernetes/binaries.ts";
import { processIdentity } from "../../../tools/kubernetes/process-identity.ts";

const STOP_TIMEOUT_MS = 30_000;

/** The programs that were started and have not exited. They are killed on exit, so that none outlives the run. */
const running = new Set<ChildProcess>();
process.on("exit", () => {
  for (const child of running) child.kill("SIGKILL");
});

/** A control plane process that must keep running until `stop` is called. */
export class ControlPlaneProgram {
  readonly name: string;
  readonly logPath: string;
  readonly #flags: readonly string[];
  #child: ChildProcess;
  #identity: string | undefined;
  #hasExited = false;

  constructor(folder: string, name: string, flags: readonly string[]) {
    this.name = name;
    this.logPath = join(folder, `${name}.log`);
    this.#flags = flags;
    this.#child = this.#spawn("w");
  }

  get pid(): number {
    return this.#child.pid ?? 0;
  }

  get log(): string {
    return readFileSync(this.logPath, "utf8");
  }

  /** Whether the process that was started is still running. */
  get isStillRunning(): boolean {
    return !this.#hasExited && this.#identity !== undefined && processIdentity(this.pid) === this.#identity;
  }

  async stop(): Promise<void> {
    if (this.#hasExited) return;
    const exited = new Promise((resolve) => this.#child.once("exit", resolve));
    this.#child.kill("SIGTERM");
    const timer = setTimeout(() => this.#child.kill("SIGKILL"), STOP_TIMEOUT_MS);
    await exited;
    clearTimeout(timer);
  }

  /** Replaces the process with a new one, which continues the log. */
  async restart(): Promise<void> {
    await this.stop();
    this.#child = this.#spawn("a");
  }

  #spawn(logMode: "w" | "a"): ChildProcess {
    const log = openSync(this.logPath, logMode);
    const child = spawn(kubernetesBinary(this.name), this.#flags, { stdio: ["ignore", log, log] });
    closeSync(log);
    running.add(child);
    this.#hasExited = false;
    child.once("exit", () => {
      running.delete(child);
      this.#hasExited = true;
    });
    this.#identity = processIdentity(child.pid ?? 0);
    return child;
  }
}
