import { createInterface } from "node:readline";
import { must } from "#/server/lib/base/assert.ts";
import { driverCommand, type DriverFlags, type Figures } from "./driver.ts";
import { runProgram } from "./run-program.ts";

/** A step of the driver that keeps its clients between commands. See `driver/commands.go`. */
export class DriverSession implements AsyncDisposable {
  readonly #abortController = new AbortController();
  readonly #running: ReturnType<typeof runProgram>;
  readonly #lines: AsyncIterator<string>;
  /** Resolves with the reason when the process has exited. */
  readonly #exit: Promise<unknown>;

  constructor(program: string, step: string, flags: DriverFlags) {
    this.#running = runProgram(driverCommand(program, step, flags), this.#abortController.signal);
    // The output is left out of the error, because it has the figures of every earlier command.
    this.#exit = this.#running.catch((error: unknown) => Object.assign(error as Error, { stdout: undefined }));
    const { stdin, stdout } = this.#running.child;
    // A write fails only if the process has exited, and `run` reports why.
    stdin?.on("error", () => undefined);
    this.#lines = createInterface(must(stdout ?? undefined))[Symbol.asyncIterator]();
  }

  get pid(): number {
    return must(this.#running.child.pid);
  }

  get isRunning(): boolean {
    const { exitCode, signalCode } = this.#running.child;
    return exitCode === null && signalCode === null;
  }

  /** Runs one command, and returns its figures. */
  async run(command: string): Promise<Figures> {
    this.#running.child.stdin?.write(`${command}\n`);
    const line = await Promise.race([this.#lines.next(), this.#exit.then(() => undefined)]);
    if (line?.done === false) return JSON.parse(line.value) as Figures;
    throw new Error(`the driver exited before it finished "${command}"`, { cause: await this.#exit });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#abortController.abort();
    await this.#exit;
  }
}
