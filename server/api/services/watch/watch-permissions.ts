import type { RequestKeyRange } from "../../../state/auth/permission-ranges.ts";
import { DomainError } from "../../../lib/base/domain-error.ts";
import type { Node } from "../../../member/assembly/node.ts";
import type { WatchCreateRequest } from "../../../lib/proto/gen/rpc_pb.js";
import { faultStatus } from "../../../lib/rpc/fault-status.ts";
import type { CallContext } from "../../../lib/rpc/service.ts";
import type { Access } from "../access.ts";
import { LongCall } from "../long-call.ts";

/** The name of each fault's status code, as Go prints it. Any other fault is reported as permission-denied. */
const CODE_NAMES = {
  "invalid-auth-token": "Unauthenticated",
  "auth-old-revision": "InvalidArgument",
  "user-empty": "InvalidArgument",
  "permission-denied": "PermissionDenied",
  "rate-limited": "ResourceExhausted",
  "response-too-large": "ResourceExhausted",
  "too-many-watches": "ResourceExhausted",
} as const;

/**
 * Checks the permissions of one stream's watchers. A new watcher needs valid credentials. It then lasts for as long as
 * their user keeps its password and may read its keys.
 */
export class WatchPermissions {
  readonly #node: Node;
  readonly #access: Access;
  readonly #call: CallContext;
  readonly #longCall: LongCall;

  constructor(node: Node, access: Access, call: CallContext) {
    this.#node = node;
    this.#access = access;
    this.#call = call;
    this.#longCall = new LongCall(call);
  }

  /** A watcher's last check holds while this number stays the same. */
  get revision(): number {
    return this.#node.machine.auth.enforcedRevision;
  }

  /**
   * Returns undefined if the client may create the watch, and synchronously while auth is disabled. Otherwise returns
   * the reason, in the wording that Go clients match on.
   */
  denialReason(request: WatchCreateRequest): string | undefined | Promise<string | undefined> {
    if (this.#access.isEnabled) return this.#checkRequest(request);
    this.#call.audit?.onWatch(request);
    return undefined;
  }

  /**
   * Returns the error that ends an existing watcher, or undefined if it may continue. Any fault but
   * `permission-denied` ends the whole stream, because only a new stream can carry a new token.
   */
  findRevocation(keys: RequestKeyRange): DomainError | undefined {
    try {
      this.#access.checkStillReadable(this.#longCall, keys);
      return undefined;
    } catch (error) {
      if (!(error instanceof DomainError)) throw error;
      if (error.fault === "invalid-auth-token") return new DomainError("password-changed");
      return this.#longCall.login.user ? error : new DomainError("login-needed");
    }
  }

  async #checkRequest(request: WatchCreateRequest): Promise<string | undefined> {
    try {
      const caller = await this.#access.caller(this.#call);
      this.#node.machine.auth.rights.checkRead(caller, { key: watchStartKey(request), rangeEnd: request.rangeEnd });
      this.#access.rememberCaller(this.#longCall, caller);
      this.#call.audit?.onWatch(request);
      return undefined;
    } catch (error) {
      if (!(error instanceof DomainError)) throw error;
      this.#call.audit?.onWatch(request, error);
      return watchRefusalReason(error);
    }
  }
}

/** Returns the cancel reason of a watch that is refused with this error. */
export function watchRefusalReason(error: DomainError): string {
  const fault = error.fault in CODE_NAMES ? (error.fault as keyof typeof CODE_NAMES) : "permission-denied";
  const detail = error.detail === undefined ? "" : ` ${error.detail}`;
  return `rpc error: code = ${CODE_NAMES[fault]} desc = ${faultStatus[fault][1]}${detail}`;
}

/** Returns the key at which a watch starts. An empty key stands for the smallest possible key. */
export function watchStartKey({ key }: WatchCreateRequest): Uint8Array {
  return key.length === 0 ? Uint8Array.of(0) : key;
}
