import { spawn, type ChildProcess } from "node:child_process";
import { createInterface } from "node:readline";
import { waitUntil } from "#/test/support/time/wait-until.ts";

/** A running program of clients that prints one JSON record per line. It exits if this process does. */
export class RecordingProgram<R> implements AsyncDisposable {
  readonly #child: ChildProcess;
  readonly #closed: Promise<unknown>;

  constructor([program = "", ...args]: readonly string[], onRecord: (record: R) => void) {
    const child = spawn(program, args, { stdio: ["pipe", "pipe", "inherit"] });
    const lines = createInterface(child.stdout).on("line", (line) => {
      // The last line is incomplete if the program exits in the middle of it.
      if (line.endsWith("}")) onRecord(JSON.parse(line) as R);
    });
    this.#child = child;
    this.#closed = new Promise((resolve) => lines.once("close", () => resolve(undefined)));
  }

  /** Waits until a condition holds. Rejects if the program exits first, or after a minute. */
  async until(description: string, condition: () => boolean): Promise<void> {
    const outcome = await waitUntil(description, () => {
      if (this.#hasExited) return "exited";
      return condition() ? "holds" : undefined;
    });
    if (outcome === "exited") throw new Error(`${description}: the program exited`);
  }

  /** Writes a line to the program's standard input. */
  send(line: string): void {
    if (!this.#hasExited) this.#child.stdin?.write(`${line}\n`);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#child.kill("SIGKILL");
    await this.#closed;
  }

  get #hasExited(): boolean {
    return this.#child.exitCode !== null || this.#child.signalCode !== null;
  }
}
