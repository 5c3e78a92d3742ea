import { DomainError, type Fault } from "../../../lib/base/domain-error.ts";
import type { AuditResult } from "../../../state/policy/audit-line.ts";
import type { AuditOperation } from "../../../state/policy/policy.ts";
import type { AuthenticateRequest, ResponseHeader } from "../../../lib/proto/gen/rpc_pb.js";
import { changeCountOf, type AppliedWrite, type CallAudit } from "../../../lib/rpc/call-audit.ts";
import type { CallOrigin } from "../../../lib/rpc/service.ts";
import { Code, RpcError } from "../../../lib/rpc/status.ts";
import type { AuditLog } from "./audit-log.ts";
import { AUDITED_METHODS, keyAccess, type AuditedMethod } from "./audited-methods.ts";

/** The faults with which a member refuses a caller's credentials or permissions. */
const DENIALS: ReadonlySet<string> = new Set<Fault>([
  "permission-denied",
  "invalid-auth-token",
  "auth-old-revision",
  "auth-failed",
  "no-password-user",
]);
/** These faults are denials too, except for an administrator, who gets them about the user in the request. */
const USER_FAULTS: ReadonlySet<string> = new Set<Fault>(["user-empty", "user-not-found"]);
/** The faults with which a member stops waiting for a change that may already be on its way. */
const INTERRUPTIONS: ReadonlySet<string> = new Set<Fault>([
  "canceled",
  "deadline-exceeded",
  "leader-changed",
  "stopped",
  "timeout",
  "timeout-leader-fail",
  "timeout-connection-lost",
  "timeout-leader-transfer",
]);
/** The faults with which a member refuses a proposal before it reaches the log. */
const PROPOSAL_REFUSALS: ReadonlySet<string> = new Set<Fault>([
  "too-many-requests",
  "request-too-large",
  "impaired",
  "not-submitted",
]);

const NO_DETAILS = { revision: undefined, changed: undefined, branch: undefined, target: undefined } as const;
const ONLY_IF_DENIED: AuditedMethod = {};

/** The fields of a response that appear in a line. */
interface Response {
  readonly header?: ResponseHeader;
  readonly succeeded?: boolean;
}

/** Collects the facts about one call, and passes them to the audit log when the call finishes. */
export class CallAuditor implements CallAudit {
  /** The call's request. A stream has none until its handler has read one. */
  request: unknown;
  readonly #log: AuditLog;
  readonly #name: string;
  readonly #method: AuditedMethod;
  readonly #address: string | undefined;
  readonly #certificate: string | undefined;
  #user: string | undefined;
  #isProposalPending = false;
  /** The last applied write that changed keys. */
  #write: AppliedWrite | undefined;
  #hasRecordedWrite = false;

  /** Reads the certificate's name at once, because a closed connection does not provide it. */
  constructor(log: AuditLog, methodName: string, origin: CallOrigin | undefined, request: unknown) {
    this.#log = log;
    this.#name = methodName;
    this.#method = AUDITED_METHODS[methodName] ?? ONLY_IF_DENIED;
    this.#address = origin?.remote;
    this.#certificate = origin?.peerCommonName() || undefined;
    this.request = request;
  }

  onAuthenticated(username: string): void {
    this.#user = username;
  }

  onProposed(): void {
    this.#isProposalPending = true;
  }

  onApplied(write: AppliedWrite): void {
    this.#isProposalPending = false;
    if (changeCountOf(write) === 0) return;
    // The changes hold their values, which nothing counts while the call's response waits for memory.
    this.#write = { ...write, changes: write.changes.map(({ name, version }) => ({ name, version })) };
    if (!this.#method.waitsInQueue) return;
    void this.#record(undefined, undefined);
    this.#write = undefined;
    this.#hasRecordedWrite = true;
  }

  onWatch(keys: { readonly key: Uint8Array; readonly rangeEnd: Uint8Array }, error?: unknown): void {
    const fault = error === undefined ? undefined : errorName(error);
    const caller = { user: this.#user, certificate: this.#certificate, address: this.#address };
    void this.#log.record({
      fields: { ...caller, method: this.#name, result: this.#result("Read", fault), error: fault, ...NO_DETAILS },
      operation: "Read",
      write: undefined,
      requestedKeys: () => [keyAccess("read", keys)],
      hasUnknownKeys: false,
    });
  }

  /** Records the end of the call. `error` is undefined if it succeeded. */
  finish(response: unknown, error: unknown): Promise<void> | undefined {
    if (this.#hasRecordedWrite && !this.#isProposalPending) return undefined;
    return this.#record(response as Response | undefined, error === undefined ? undefined : errorName(error));
  }

  #record(response: Response | undefined, error: string | undefined): Promise<void> | undefined {
    const { operation: classify, keys, target, hasUnnamedKeys } = this.#method;
    const request = this.request as never;
    const operation = typeof classify === "function" ? classify(request) : classify;
    const result = this.#result(operation, error);
    return this.#log.record({
      fields: {
        user: operation === "Login" ? (this.request as AuthenticateRequest).name : this.#user,
        certificate: this.#certificate,
        address: this.#address,
        method: this.#name,
        result,
        error,
        revision: this.#write?.revision ?? (Number(response?.header?.revision ?? 0) || undefined),
        changed: this.#write && changeCountOf(this.#write),
        branch: response?.succeeded === undefined ? undefined : response.succeeded ? "success" : "failure",
        target: target?.(request),
      },
      operation,
      write: this.#write,
      requestedKeys: () => keys?.(request, response as never) ?? [],
      hasUnknownKeys: hasUnnamedKeys === true && (result === "Unknown" || result === "Denied"),
    });
  }

  #result(operation: AuditOperation | undefined, error: string | undefined): AuditResult {
    // A write can take effect and still fail for its client, for example while the response is built.
    if (this.#write) return "OK";
    if (error === undefined) return operation === "Write" && this.#method.keys ? "Unchanged" : "OK";
    if (this.#isProposalPending) return PROPOSAL_REFUSALS.has(error) ? "Failed" : "Unknown";
    if (DENIALS.has(error) || (USER_FAULTS.has(error) && !this.#log.isAdmin(this.#user))) return "Denied";
    // Membership changes and leadership transfers do not report their proposals.
    return operation === "Admin" && INTERRUPTIONS.has(error) ? "Unknown" : "Failed";
  }
}

/** Checks whether a proposal was refused before it reached the log. */
export function isProposalRefusal(error: unknown): boolean {
  return PROPOSAL_REFUSALS.has(errorName(error));
}

/** Checks whether a member stopped waiting for a change that the cluster may still apply. */
export function isInterruption(error: unknown): boolean {
  return INTERRUPTIONS.has(errorName(error));
}

/** Returns the name of an error's fault or status code. It never returns a message, which could quote the request. */
function errorName(error: unknown): string {
  if (error instanceof DomainError) return error.fault;
  if (!(error instanceof RpcError)) return "internal";
  if (error.cause instanceof DomainError) return error.cause.fault;
  const [name = "UNKNOWN"] = Object.entries(Code).find(([, code]) => code === error.code) ?? [];
  return name.toLowerCase().replaceAll("_", "-");
}
