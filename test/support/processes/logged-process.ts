import { spawn, type ChildProcess } from "node:child_process";
import { closeSync, existsSync, openSync, readFileSync, readSync, statSync } from "node:fs";
import { waitUntil } from "../time/wait-until.ts";

/** Only guards against a start that hangs. It is generous, because the time of a start depends on the machine. */
const LOG_TIMEOUT_MS = 120_000;

/** The processes that are still running. They are killed when the harness exits. */
const running = new Set<ChildProcess>();
process.on("exit", () => {
  for (const child of running) child.kill("SIGKILL");
});
for (const signal of ["SIGINT", "SIGTERM"] as const) process.once(signal, () => process.exit(130));

export interface LoggedProcessOptions {
  readonly name: string;
  readonly command: readonly string[];
  readonly logPath: string;
  /** The whole environment. The default is the harness's. */
  readonly env?: NodeJS.ProcessEnv | undefined;
}

/** A long-running program whose output goes to a file. It can start again after it has exited. */
export class LoggedProcess implements AsyncDisposable {
  readonly name: string;
  readonly logPath: string;
  readonly #env: NodeJS.ProcessEnv | undefined;
  #command: readonly string[];
  #child: ChildProcess | undefined;
  #exited: Promise<void> = Promise.resolve();
  #exit: number | NodeJS.Signals | undefined;
  #logStartOffset = 0;

  constructor({ name, command, logPath, env }: LoggedProcessOptions) {
    this.name = name;
    this.logPath = logPath;
    this.#command = command;
    this.#env = env;
  }

  get isRunning(): boolean {
    return this.#child !== undefined;
  }

  /** The exit code or signal of the last process that exited. */
  get exit(): number | NodeJS.Signals | undefined {
    return this.#exit;
  }

  /** The process ID. Throws if the program is not running. */
  get pid(): number {
    const pid = this.#child?.pid;
    if (pid === undefined) throw new Error(`${this.name} is not running`);
    return pid;
  }

  /** The output of all runs so far. */
  get log(): string {
    return readFileSync(this.logPath, "utf8");
  }

  /** Starts the process with extra flags for this run, and appends its output to the log file. */
  start(...flags: readonly string[]): void {
    if (this.#child) throw new Error(`${this.name} is already running`);
    const log = openSync(this.logPath, "a");
    this.#logStartOffset = statSync(this.logPath).size;
    const [program = "", ...args] = this.#command;
    const child = spawn(program, [...args, ...flags], { stdio: ["ignore", log, log], env: this.#env });
    closeSync(log);
    this.#child = child;
    running.add(child);
    this.#exited = new Promise((resolve) => {
      const onExit = (): void => {
        running.delete(child);
        if (this.#child === child) this.#child = undefined;
        resolve();
      };
      child.once("exit", (code, signal) => {
        this.#exit = code ?? signal ?? undefined;
        onExit();
      });
      child.once("error", onExit);
    });
  }

  /** Replaces the first word of the command for later starts, as an upgrade or a rollback does. */
  useProgram(program: string): void {
    this.#command = this.#command.with(0, program);
  }

  /** Waits until the current process has logged the text. Fails immediately if the process exits. */
  async logged(text: string, timeoutMs = LOG_TIMEOUT_MS): Promise<void> {
    const needle = Buffer.from(text);
    let position = this.#logStartOffset;
    const found = await waitUntil(
      `${this.name} logs "${text}"`,
      () => {
        // Read the log before checking the process, because an exit after the text was logged is not a failure.
        const newOutput = readFrom(this.logPath, position);
        if (newOutput.includes(needle)) return "found";
        position += Math.max(0, newOutput.length - needle.length);
        return this.#child ? undefined : "ended";
      },
      { timeoutMs, everyMs: 2 },
    ).catch((cause: unknown) => {
      throw new Error(`${this.name} has not logged "${text}":\n${this.lastLog()}`, { cause });
    });
    if (found === "ended") throw new Error(`${this.name} exited:\n${this.lastLog()}`);
  }

  /** Returns the first log line that contains the text. */
  lineWith(text: string): string | undefined {
    const log = existsSync(this.logPath) ? readFileSync(this.logPath) : Buffer.alloc(0);
    const index = log.indexOf(text);
    if (index < 0) return undefined;
    const end = log.indexOf("\n", index);
    return log.toString("utf8", log.lastIndexOf("\n", index) + 1, end < 0 ? log.length : end);
  }

  /** Returns the last lines of the log, for error messages. */
  lastLog(lines = 15): string {
    return this.log.trimEnd().split("\n").slice(-lines).join("\n");
  }

  /** Kills the process with SIGKILL and waits until it has exited. */
  async kill(): Promise<void> {
    this.#child?.kill("SIGKILL");
    await this.#exited;
  }

  /** Shuts the process down gracefully, and kills it if that takes longer than the timeout. */
  async stop(timeoutMs = 60_000): Promise<void> {
    const child = this.#child;
    child?.kill("SIGTERM");
    const timer = setTimeout(() => child?.kill("SIGKILL"), timeoutMs);
    await this.#exited;
    clearTimeout(timer);
  }

  /** Waits until the process exits on its own. */
  async ended(): Promise<void> {
    await this.#exited;
  }

  signal(name: NodeJS.Signals): void {
    this.#child?.kill(name);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.kill();
  }
}

function readFrom(path: string, position: number): Buffer {
  const file = openSync(path, "r");
  try {
    const buffer = Buffer.alloc(Math.max(0, statSync(path).size - position));
    return buffer.subarray(0, readSync(file, buffer, 0, buffer.length, position));
  } finally {
    closeSync(file);
  }
}
