import { spawn } from "node:child_process";
import { once } from "node:events";
import { text } from "node:stream/consumers";
import { shellQuote } from "#/server/cli/io/shell-quote.ts";

/**
 * Runs commands that change this machine, such as a mount, and undoes them however this process exits.
 *
 * A separate shell reads the undo commands from a pipe, and runs them in reverse order when the pipe closes. The kernel
 * closes it even after SIGKILL.
 */
export class MachineChanges implements AsyncDisposable {
  readonly #shell = spawn("sh", ["-c", "tac | sh"], { detached: true, stdio: ["pipe", "ignore", "ignore"] });
  readonly #undone = once(this.#shell, "exit");

  /** Runs a command, and returns its output. Rejects if it fails. */
  async run(program: string, ...args: readonly string[]): Promise<string> {
    // The command holds the pipe open, so that the undo commands cannot overtake it.
    const child = spawn(program, args, { stdio: ["ignore", "pipe", "pipe", this.#shell.stdin] });
    const [output, errors] = await Promise.all([text(child.stdout!), text(child.stderr!), once(child, "close")]);
    if (child.exitCode !== 0) throw new Error(`${[program, ...args].join(" ")} failed: ${errors.trim()}`);
    return output;
  }

  /** Registers an undo command. It may fail, so it can be registered before the change that it undoes. */
  undoWith(...command: readonly string[]): void {
    this.#shell.stdin.write(`${command.map(shellQuote).join(" ")}\n`);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#shell.stdin.end();
    await this.#undone;
  }
}
