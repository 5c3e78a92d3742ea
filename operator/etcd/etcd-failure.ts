import { Code, RpcError } from "../../server/client/client.ts";
import { isImpairedRefusal } from "../../server/client/retry.ts";

/**
 * The reason why a request to a cluster failed.
 * - `Unreachable`: no member responded. Nothing was changed, unless the connection was lost after the request was sent.
 * - `NoQuorum`: a member responded, but no quorum agreed in time. A change may still be applied.
 * - `TimedOut`: no response arrived in time. A change may still be applied.
 * - `NotLeader`: the request must be sent to another member.
 * - `Refused`: the request would put the cluster at risk in its current state, or the member cannot serve it.
 * - `Conflict`: the request conflicts with something that already exists.
 * - `NotFound`: the target of the request does not exist.
 * - `NotPermitted`: authentication is enabled, and the caller is not logged in or lacks the permission.
 * - `Unsupported`: the member's release does not support the request.
 * - `Broken`: the data is corrupt, or the space is exhausted.
 * - `Unexpected`: any other failure.
 */
export type EtcdFailureKind =
  | "Unreachable"
  | "NoQuorum"
  | "TimedOut"
  | "NotLeader"
  | "Refused"
  | "Conflict"
  | "NotFound"
  | "NotPermitted"
  | "Unsupported"
  | "Broken"
  | "Unexpected";

/** A failure, with a machine-readable kind and a message for a condition. */
export interface EtcdFailure {
  readonly kind: EtcdFailureKind;
  readonly message: string;
}

/** The result of a call. The caller must handle both success and failure. */
export type EtcdResult<T> =
  { readonly ok: true; readonly value: T } | { readonly ok: false; readonly failure: EtcdFailure };

const TRANSIENT_KINDS: ReadonlySet<EtcdFailureKind> = new Set(["Unreachable", "NoQuorum", "TimedOut", "NotLeader"]);

/** Checks whether a failure says nothing about the request, which may succeed if it is repeated. */
export function isTransient({ kind }: EtcdFailure): boolean {
  return TRANSIENT_KINDS.has(kind);
}

/** Returns a successful result. */
export function succeeded<T>(value: T): EtcdResult<T> {
  return { ok: true, value };
}

/** Returns a failed result. */
export function failed(kind: EtcdFailureKind, message: string): { readonly ok: false; readonly failure: EtcdFailure } {
  return { ok: false, failure: { kind, message } };
}

/**
 * Awaits a call and wraps its outcome in a result. RPC errors become failures, while other errors indicate bugs and are
 * rethrown. `description` is the prefix of the failure's message. `kinds` has the codes that mean something else for
 * this call.
 */
export async function toEtcdResult<T>(
  description: string,
  call: Promise<T>,
  kinds: typeof KIND_BY_CODE = {},
): Promise<EtcdResult<T>> {
  try {
    return succeeded(await call);
  } catch (error) {
    if (!(error instanceof RpcError)) throw error;
    return failed(
      kinds[error.code] ?? failureKind(error),
      `${description}: ${error.message.replace(/^etcdserver: /, "")}`,
    );
  }
}

/** etcd's error messages, from rpctypes in etcd 3.6. They are stable, because etcd's clients compare them. */
const KIND_BY_MESSAGE: readonly (readonly [text: string, kind: EtcdFailureKind])[] = [
  ["unhealthy cluster", "Refused"],
  ["not enough started members", "Refused"],
  ["rpc not supported for learner", "Refused"],
  ["in sync with leader", "Refused"],
  ["bad leader transferee", "Refused"],
  ["too many learner members", "Conflict"],
  ["Peer URLs already exists", "Conflict"],
  ["member ID already exist", "Conflict"],
  ["can only promote a learner", "Conflict"],
  ["user name already exists", "Conflict"],
  ["role name already exists", "Conflict"],
  ["user name not found", "NotFound"],
  ["role name not found", "NotFound"],
  ["role is not granted to the user", "NotFound"],
  ["permission is not granted to the role", "NotFound"],
  ["not leader", "NotLeader"],
  ["leader changed", "NotLeader"],
  ["no leader", "NoQuorum"],
  ["request timed out", "NoQuorum"],
  ["too many requests", "NoQuorum"],
  ["not capable", "Unsupported"],
  ["user name is empty", "NotPermitted"],
  ["invalid auth token", "NotPermitted"],
  ["permission denied", "NotPermitted"],
];

const KIND_BY_CODE: Readonly<Partial<Record<Code, EtcdFailureKind>>> = {
  [Code.UNAVAILABLE]: "Unreachable",
  [Code.DEADLINE_EXCEEDED]: "TimedOut",
  [Code.CANCELED]: "TimedOut",
  [Code.NOT_FOUND]: "NotFound",
  [Code.UNIMPLEMENTED]: "Unsupported",
  [Code.DATA_LOSS]: "Broken",
  [Code.RESOURCE_EXHAUSTED]: "Broken",
};

function failureKind(error: RpcError): EtcdFailureKind {
  if (isImpairedRefusal(error)) return "NoQuorum";
  const { code, message } = error;
  const messageMatch = KIND_BY_MESSAGE.find(([text]) => message.includes(text));
  return messageMatch?.[1] ?? KIND_BY_CODE[code] ?? "Unexpected";
}
