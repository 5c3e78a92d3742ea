import type { FieldCause, KubeFault } from "./kube-error.ts";

/**
 * The fields of metav1.Status that the operator reads. Any of them may be missing if the response comes from a proxy.
 */
export interface StatusBody {
  readonly code?: number;
  readonly reason?: string;
  readonly message?: string;
  readonly details?: {
    readonly retryAfterSeconds?: number;
    readonly causes?: readonly { readonly field?: string; readonly reason?: string; readonly message?: string }[];
  };
}

/** Classifies an error response as a `KubeFault`. */
export function statusFault(status: number, body: StatusBody, retryAfterHeader: string | undefined): KubeFault {
  const retryAfter = parseRetryAfter(body, retryAfterHeader);
  if (isTooNewVersion(body)) return { kind: "Gone" };
  switch (status) {
    case 401:
      return { kind: "Unauthorized" };
    case 403:
      return { kind: "Forbidden" };
    case 404:
      return { kind: "NotFound" };
    case 408:
    case 504:
      return { kind: "Timeout" };
    case 409:
      return { kind: body.reason === "AlreadyExists" ? "AlreadyExists" : "Conflict" };
    case 410:
      return { kind: "Gone" };
    case 429:
      return { kind: "TooManyRequests", ...retryAfter };
    default:
      if (status >= 500) return { kind: "Unavailable", isSent: true, ...retryAfter };
      return { kind: "Invalid", causes: (body.details?.causes ?? []).map(fieldCause) };
  }
}

/** Returns the server's message, which names any rejected fields, or a default message if there is none. */
export function statusMessage(status: number, body: StatusBody): string {
  return body.message ?? `the API server returned HTTP status ${String(status)} without a message`;
}

/**
 * Checks whether the requested resource version is newer than the server's, as after a restore from a backup. The
 * caller must then list again.
 */
function isTooNewVersion({ details }: StatusBody): boolean {
  return details?.causes?.some(({ reason }) => reason === "ResourceVersionTooLarge") ?? false;
}

function parseRetryAfter(body: StatusBody, header: string | undefined): { readonly retryAfterMs?: number } {
  const seconds = body.details?.retryAfterSeconds ?? (header === undefined ? Number.NaN : Number(header));
  return Number.isFinite(seconds) && seconds > 0 ? { retryAfterMs: seconds * 1000 } : {};
}

function fieldCause({ field = "", reason = "", message = "" }: Partial<FieldCause>): FieldCause {
  return { field, reason, message };
}
