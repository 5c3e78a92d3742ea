/** A step that the API server refused, with the reason and the time at which to retry it. */
export interface Refusal {
  /** The step, as `refusalKey` names it. */
  readonly key: string;
  /** ForeignObject means that an object with that name already exists and has a different owner. */
  readonly reason: "ObjectRefused" | "ForeignObject";
  /** Names the object, the API server's error and the remedy. It changes only when the error does. */
  readonly message: string;
  /** The earliest time at which the step is retried. */
  readonly retryAtMs: number;
}
