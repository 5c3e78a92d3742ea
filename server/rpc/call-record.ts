/**
 * The details of a unary call, complete when the call finishes. The transport fills in each field as the call
 * progresses.
 */
export class CallRecord {
  /** The client's address and port. */
  readonly remote: string;
  request: unknown;
  requestBytes = 0;
  response: unknown;
  responseBytes = 0;

  constructor(remote: string) {
    this.remote = remote;
  }
}
