/** A field that the API server has rejected, and the reason. */
export interface FieldCause {
  readonly field: string;
  readonly reason: string;
  readonly message: string;
}

/** The kinds of failed calls that callers need to tell apart. */
export type KubeFault =
  | { readonly kind: "NotFound" }
  /** The object has changed since it was read. */
  | { readonly kind: "Conflict" }
  | { readonly kind: "AlreadyExists" }
  /** The requested resource version is not available, so the caller must list again. */
  | { readonly kind: "Gone" }
  | { readonly kind: "TooManyRequests"; readonly retryAfterMs?: number }
  /** Authentication failed: the server does not accept the token or certificate. */
  | { readonly kind: "Unauthorized" }
  | { readonly kind: "Forbidden" }
  /** The request itself is invalid, so a retry would fail too. */
  | { readonly kind: "Invalid"; readonly causes: readonly FieldCause[] }
  /** The server is temporarily unavailable. If `isSent` is false, it has certainly not seen the request. */
  | { readonly kind: "Unavailable"; readonly isSent: boolean; readonly retryAfterMs?: number }
  /** No response arrived in time. The server may or may not have executed the request. */
  | { readonly kind: "Timeout" }
  /** This operator is not the leader, so the request was not sent. */
  | { readonly kind: "NotLeader" }
  /** The caller canceled the call. */
  | { readonly kind: "Cancelled" };

/** A call to the API server that did not succeed. */
export class KubeError extends Error {
  override readonly name = "KubeError";
  readonly fault: KubeFault;
  /** The HTTP status, if there was a response. */
  readonly status: number | undefined;

  constructor(fault: KubeFault, message: string, options: ErrorOptions & { readonly status?: number } = {}) {
    super(message, options);
    this.fault = fault;
    this.status = options.status;
  }
}

/** Checks whether an error is a `KubeError` with one of these kinds of fault. */
export function isFault<Kind extends KubeFault["kind"]>(
  error: unknown,
  ...kinds: readonly Kind[]
): error is KubeError & { readonly fault: { readonly kind: Kind } } {
  return error instanceof KubeError && kinds.some((kind) => kind === error.fault.kind);
}

/** Returns the retry delay that the server requested, if any. */
export function retryAfterDelayMs(error: unknown): number | undefined {
  return error instanceof KubeError && "retryAfterMs" in error.fault ? error.fault.retryAfterMs : undefined;
}
