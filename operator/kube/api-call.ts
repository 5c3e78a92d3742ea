import type { ResourceKind, ResourceTarget } from "./resource-kind.ts";

/** An API verb, as RBAC rules name it. The exception is `apply`, which is sent as a patch. */
export type Verb = "get" | "list" | "watch" | "create" | "update" | "patch" | "apply" | "delete";

/** One call to the API server. */
export interface ApiCall {
  readonly verb: Verb;
  readonly kind: ResourceKind;
  readonly target: ResourceTarget;
  readonly query?: Readonly<Record<string, string | number | boolean | undefined>>;
  readonly body?: unknown;
  /** The timeout for one attempt. */
  readonly timeoutMs?: number;
  /** The maximum number of attempts. */
  readonly attemptsMax?: number;
  readonly signal?: AbortSignal;
}

/** The options that every call accepts. */
export type CallLimits = Pick<ApiCall, "timeoutMs" | "attemptsMax" | "signal">;

/**
 * Short limits for a write that its caller retries later. With them, a hanging admission webhook cannot block the other
 * work on an EtcdCluster for long.
 */
export const SHORT_CALL_LIMITS: CallLimits = { timeoutMs: 12_000, attemptsMax: 2 };

/** A completed call, for metrics. */
export interface FinishedCall {
  readonly verb: Verb;
  /** The resource name, such as `statefulsets` or `statefulsets/status`. */
  readonly resource: string;
  /** The HTTP status, or the kind of fault if there was no response. */
  readonly code: string;
  readonly durationMs: number;
}

interface VerbEncoding {
  readonly method: string;
  readonly contentType?: string;
  readonly isWrite: boolean;
  /** Whether repeating the request has the same effect as sending it once. */
  readonly isIdempotent: boolean;
}

/** How each verb is sent over HTTP. */
export const VERB_ENCODINGS = {
  get: { method: "GET", isWrite: false, isIdempotent: true },
  list: { method: "GET", isWrite: false, isIdempotent: true },
  watch: { method: "GET", isWrite: false, isIdempotent: true },
  create: { method: "POST", contentType: "application/json", isWrite: true, isIdempotent: false },
  update: { method: "PUT", contentType: "application/json", isWrite: true, isIdempotent: true },
  patch: { method: "PATCH", contentType: "application/merge-patch+json", isWrite: true, isIdempotent: true },
  // The API server has no JSON content type for apply, but JSON is valid YAML.
  apply: { method: "PATCH", contentType: "application/apply-patch+yaml", isWrite: true, isIdempotent: true },
  delete: { method: "DELETE", contentType: "application/json", isWrite: true, isIdempotent: true },
} as const satisfies Record<Verb, VerbEncoding>;

/** Returns the resource with its subresource, as RBAC rules and metrics name it. */
export function resourceName({ kind, target }: ApiCall): string {
  return target.subresource === undefined ? kind.plural : `${kind.plural}/${target.subresource}`;
}

/** Describes a call for error messages, such as `update statefulsets default/db`. */
export function describeCall(call: ApiCall): string {
  const { namespace, name } = call.target;
  const path = [namespace, name].filter((part) => part !== undefined && part !== "").join("/");
  return `${call.verb} ${resourceName(call)}${path === "" ? "" : ` ${path}`}`;
}
