/** What a transport knows of a unary call when it ends. It fills in each part as the call gets that far. */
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
