/**
 * Thrown when a Job's command has failed and has already reported the reason. The exit code indicates whether a retry
 * may help.
 */
export class JobFailedError extends Error {
  override readonly name = "JobFailedError";
  readonly exitCode: number;

  constructor(exitCode: number) {
    super(`the Job failed with exit code ${String(exitCode)}`);
    this.exitCode = exitCode;
  }
}
