/** The error of a step that failed. The step is not retried directly: the next reconcile observes and plans again. */
export class StepError extends Error {
  override readonly name = "StepError";
}
