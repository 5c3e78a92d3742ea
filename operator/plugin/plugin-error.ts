/** A failure that the user can act on. Its message names the cause and the remedy. */
export class PluginError extends Error {
  override readonly name: string = "PluginError";
}

/** The failure of a child process that has already printed its own error. The plugin exits with the same code. */
export class ChildProcessError extends Error {
  readonly exitCode: number;

  constructor(exitCode: number) {
    super(`exit code ${String(exitCode)}`);
    this.exitCode = exitCode;
  }
}
