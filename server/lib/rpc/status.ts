/** The gRPC status codes that etcd uses. */
export const Code = {
  OK: 0,
  CANCELED: 1,
  UNKNOWN: 2,
  INVALID_ARGUMENT: 3,
  DEADLINE_EXCEEDED: 4,
  NOT_FOUND: 5,
  ALREADY_EXISTS: 6,
  PERMISSION_DENIED: 7,
  RESOURCE_EXHAUSTED: 8,
  FAILED_PRECONDITION: 9,
  ABORTED: 10,
  OUT_OF_RANGE: 11,
  UNIMPLEMENTED: 12,
  INTERNAL: 13,
  UNAVAILABLE: 14,
  DATA_LOSS: 15,
  UNAUTHENTICATED: 16,
} as const;
export type Code = (typeof Code)[keyof typeof Code];

/** The final status of an RPC, as it is sent to the client. */
export interface Status {
  readonly code: Code;
  readonly message: string;
}

/** The status of a call that failed because of a bug. */
export const INTERNAL_ERROR_STATUS: Status = { code: Code.INTERNAL, message: "internal error" };

/** An error that fails an RPC with an explicit gRPC status. Use it when no `DomainError` maps to that status. */
export class RpcError extends Error {
  override readonly name = "RpcError";
  readonly code: Code;
  constructor(code: Code, message: string, options?: ErrorOptions) {
    super(message, options);
    this.code = code;
  }
}
