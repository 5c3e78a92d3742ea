import { spawn, type ChildProcess } from "node:child_process";
import { createInterface } from "node:readline";
import { waitUntil } from "../../support/time/wait-until.ts";
import { addRecord, emptyHistory, hasPassed, type HistoryRecord } from "./history.ts";
import { HOLDERS } from "./workload.ts";

/** A running program of clients, with the history that it has printed so far. It exits if this process does. */
export class ClientProgram implements AsyncDisposable {
  readonly history = emptyHistory(HOLDERS);
  readonly #name: string;
  readonly #child: ChildProcess;
  readonly #closed: Promise<unknown>;

  constructor(name: string, [program = "", ...args]: readonly string[]) {
    const child = spawn(program, args, { stdio: ["pipe", "pipe", "inherit"] });
    const lines = createInterface(child.stdout).on("line", (line) => {
      // The last line is incomplete if the program exits in the middle of it.
      if (line.endsWith("}")) addRecord(this.history, JSON.parse(line) as HistoryRecord);
    });
    this.#name = name;
    this.#child = child;
    this.#closed = new Promise((resolve) => lines.once("close", () => resolve(undefined)));
  }

  /** Waits until the clients have passed a point in time, as `hasPassed` defines it. */
  async pass(timeMs: number): Promise<void> {
    const outcome = await waitUntil(`the calls of the ${this.#name} clients end, and their watches catch up`, () => {
      if (this.#child.exitCode !== null || this.#child.signalCode !== null) return "exited";
      return hasPassed(this.history, timeMs) ? "passed" : undefined;
    });
    if (outcome === "exited") throw new Error(`the program of the ${this.#name} clients exited`);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#child.kill("SIGKILL");
    await this.#closed;
  }
}
