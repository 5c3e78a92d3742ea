/** A step that the API server refused, with the reason and the time at which to retry it. */
export interface Refusal {
  /** The step, as `refusalKey` names it. */
  readonly key: string;
  /** Foreign: there is an object of that name already, and it is somebody else's. */
  readonly reason: "ObjectRefused" | "ForeignObject";
  /** Which object, what the server says about it, and what to do. The same as long as the server says the same. */
  readonly message: string;
  /** Before this moment the step is not tried again. */
  readonly retryAtMs: number;
}
