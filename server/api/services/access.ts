import { checkDeletePermitted, checkPutPermitted, checkTxnPermitted } from "../../state/apply/key-permissions.ts";
import { ANONYMOUS_CALLER, type Caller } from "../../state/auth/caller.ts";
import type { RequestKeyRange } from "../../state/auth/permission-ranges.ts";
import { equalBytes } from "../../lib/base/bytes.ts";
import { DomainError } from "../../lib/base/domain-error.ts";
import type { Node } from "../../member/assembly/node.ts";
import type { Operation } from "../../state/policy/total-by-account.ts";
import type { TokenSigner } from "../../lib/ports/token-signer.ts";
import type { CallContext } from "../../lib/rpc/service.ts";
import { tokenOf } from "../../lib/rpc/token-of.ts";
import { CheckedCall, type AuthChecks } from "./checked-call.ts";

/** The kind of token that this member issues and accepts (etcd's --auth-token). */
export type TokenScheme =
  { readonly kind: "none" } | { readonly kind: "simple" } | { readonly kind: "signed"; readonly signer: TokenSigner };

export interface AccessOptions {
  readonly node: Node;
  readonly tokens: TokenScheme;
  /** Whether the common name in a client's certificate identifies the user (etcd's --client-cert-auth). */
  readonly trustsCertificates: boolean;
}

/**
 * A metadata key that HTTP proxies set. If it is present, the certificate is the proxy's and does not identify the
 * user.
 */
const PROXY_KEY = "grpcgateway-accept";

/** Explains in the log why each scheme rejects a token. The client gets only etcd's error. */
const INVALID_TOKEN_CAUSES = {
  none: "--auth-token is empty, so clients need a certificate",
  simple: "the simple token was unused for --auth-token-ttl, or a restart or a change of its user has revoked it",
  signed: "the signed token has expired, or the key in --auth-token does not verify it",
} as const satisfies Record<TokenScheme["kind"], string>;

/**
 * Authenticates callers and checks their permissions. The services call it before they do any work. All checks pass
 * while auth is disabled.
 */
export class Access {
  readonly #options: AccessOptions;

  constructor(options: AccessOptions) {
    this.#options = options;
  }

  /**
   * Whether auth is enabled. Services check this first, so that they can skip all other auth work while it is disabled.
   */
  get isEnabled(): boolean {
    return this.#options.node.machine.auth.isEnabled;
  }

  get tokens(): TokenScheme {
    return this.#options.tokens;
  }

  /** Returns a context in which the steps of a unary call reuse each other's checks for as long as those hold. */
  shareChecks(call: CallContext): CallContext {
    return !this.isEnabled || call instanceof CheckedCall ? call : new CheckedCall(call);
  }

  /**
   * Identifies the caller by its token, or else by its certificate. Returns `ANONYMOUS_CALLER` if auth is disabled or
   * the call has no credentials. Fails with `invalid-auth-token`.
   */
  caller(call: CallContext): Caller | Promise<Caller> {
    if (!this.isEnabled) return ANONYMOUS_CALLER;
    const checks = this.#checksOf(call);
    return checks ? (checks.caller ??= this.#identify(call)) : this.#identify(call);
  }

  /** Returns the token to pass on to the leader. Call it only after the caller has been identified. */
  tokenToForward(call: CallContext): string | undefined {
    const token = this.isEnabled ? tokenOf(call) : undefined;
    return token === undefined ? undefined : bareToken(token);
  }

  /**
   * Throws unless a long call's user may still read the keys. Fails with `user-empty` or `permission-denied`, or with
   * `invalid-auth-token` after a change of its password.
   */
  checkStillReadable(call: CallContext, keys: RequestKeyRange): void {
    if (this.isEnabled) this.#options.node.machine.auth.rights.checkRead(this.#currentCaller(call), keys);
  }

  /** Throws unless a long call's user still has the root role. Fails as `requireAdmin` does. */
  checkStillAdmin(call: CallContext): void {
    if (this.isEnabled) this.#options.node.machine.auth.rights.checkAdmin(this.#currentCaller(call));
  }

  /** Records a long call's user, unless the call has one or the credentials predate its password. */
  rememberCaller({ login }: CallContext, { username: name, revision }: Caller): void {
    const { auth } = this.#options.node.machine;
    const user = login && !login.user && auth.hasKeptPasswordSince(name, revision) ? auth.findUser(name) : undefined;
    if (login && user) login.user = { name, passwordHash: user.password, revision };
  }

  /** Returns the error for an operation that the call's caller may not perform, or undefined if it may. */
  findDenial(call: CallContext, caller: Caller, operation: Operation): DomainError | undefined {
    const checks = this.#checksOf(call);
    if (operation.case === undefined || checks?.permitted === operation.value) return undefined;
    const { machine } = this.#options.node;
    try {
      if (operation.case === "requestRange") machine.auth.rights.checkRead(caller, operation.value);
      else if (operation.case === "requestPut") checkPutPermitted(machine, caller, operation.value);
      else if (operation.case === "requestDeleteRange") checkDeletePermitted(machine, caller, operation.value);
      else checkTxnPermitted(machine, caller, operation.value);
    } catch (error) {
      if (error instanceof DomainError) return error;
      throw error;
    }
    if (checks) checks.permitted = operation.value;
    return undefined;
  }

  /**
   * Returns the authenticated caller, or throws if auth is enabled and the call has no credentials. Fails with
   * `invalid-auth-token` or `user-empty`.
   */
  async requireCaller(call: CallContext): Promise<Caller> {
    const caller = await this.caller(call);
    if (caller === ANONYMOUS_CALLER && this.isEnabled) throw new DomainError("user-empty");
    return caller;
  }

  /**
   * Throws unless the caller has the root role. Fails with `invalid-auth-token`, `user-empty`, `user-not-found` or
   * `permission-denied`.
   */
  async requireAdmin(call: CallContext): Promise<void> {
    if (!this.isEnabled) return;
    const caller = await this.caller(call);
    this.#options.node.machine.auth.rights.checkAdmin(caller);
  }

  /**
   * Runs a read with a permission check. `check` throws if the caller lacks permission, and `read` starts immediately
   * after it. If users or roles change before the read finishes, the check is stale and the call fails. A long call
   * is checked again instead. Additional faults: invalid-auth-token, auth-old-revision.
   */
  async authorizedRead<T>(call: CallContext, check: (caller: Caller) => void, read: () => T | Promise<T>): Promise<T> {
    const caller = await this.caller(call);
    check(caller);
    const result = await read();
    const { auth } = this.#options.node.machine;
    if (caller.revision === 0 || caller.revision === auth.revision) return result;
    if (!call.login) throw new DomainError("auth-old-revision");
    check(this.#currentCaller(call));
    return result;
  }

  /** Returns the user that the call's certificate names, whether or not auth is enabled. */
  certificateUser(call: CallContext): string | undefined {
    const isTrusted = this.#options.trustsCertificates && call.metadata(PROXY_KEY) === undefined;
    return isTrusted ? call.peerCommonName() : undefined;
  }

  #checksOf(call: CallContext): AuthChecks | undefined {
    const { node } = this.#options;
    return call instanceof CheckedCall ? call.checksAt(node.machine.consistentIndex, node.clock.unixMs()) : undefined;
  }

  #identify(call: CallContext): Caller | Promise<Caller> {
    const token = tokenOf(call);
    if (token !== undefined) return this.#callerByToken(call, bareToken(token));
    return this.#callerByCertificate(call) ?? ANONYMOUS_CALLER;
  }

  async #callerByToken(call: CallContext, token: string): Promise<Caller> {
    // A long call resolves its token too, because each use keeps a simple token alive.
    const resolved = await this.#resolveToken(token);
    const caller = this.#isLoginIntact(call) ? this.#currentCaller(call) : resolved;
    if (caller) {
      // Only the checks of keys compare revisions, so an old signed token would still serve an administrator.
      if (!this.#options.node.machine.auth.hasKeptPasswordSince(caller.username, caller.revision))
        throw new DomainError("auth-old-revision");
      this.rememberCaller(call, caller);
      const usage = call.consumer?.memory?.usage;
      if (usage) usage.user = caller.username;
      call.audit?.onAuthenticated(caller.username);
      return caller;
    }
    this.#options.node.logger.warn("invalid auth token", { cause: INVALID_TOKEN_CAUSES[this.#options.tokens.kind] });
    throw new DomainError("invalid-auth-token");
  }

  /**
   * Returns the user with which a long call began, for a check against the current permissions. If auth was disabled at
   * that time, only a certificate can name the user. Fails with `invalid-auth-token` after a change of password.
   */
  #currentCaller(call: CallContext): Caller {
    const { auth } = this.#options.node.machine;
    const hasToken = tokenOf(call) !== undefined;
    const username = call.login?.user?.name ?? (hasToken ? undefined : this.certificateUser(call));
    if (username === undefined) return ANONYMOUS_CALLER;
    if (hasToken && auth.findUser(username) && !this.#isLoginIntact(call)) throw new DomainError("invalid-auth-token");
    return { username, revision: auth.revision };
  }

  /** Checks whether a long call's user still has the password with which the call began. */
  #isLoginIntact({ login }: CallContext): boolean {
    if (!login?.user) return false;
    const { name, passwordHash, revision } = login.user;
    const { auth } = this.#options.node.machine;
    const user = auth.findUser(name);
    // A member that lags may have recorded the hash from before a signed token's password.
    return user !== undefined && (equalBytes(user.password, passwordHash) || auth.hasKeptPasswordSince(name, revision));
  }

  async #resolveToken(token: string): Promise<Caller | undefined> {
    const { node, tokens } = this.#options;
    switch (tokens.kind) {
      case "none":
        return undefined;
      case "simple": {
        const username = await node.logins.userOf(token);
        return username === undefined ? undefined : { username, revision: node.machine.auth.revision };
      }
      case "signed":
        return tokens.signer.verify(token);
    }
  }

  #callerByCertificate(call: CallContext): Caller | undefined {
    const username = this.certificateUser(call);
    if (username === undefined) return undefined;
    call.audit?.onAuthenticated(username);
    return { username, revision: this.#options.node.machine.auth.revision };
  }
}

/**
 * Returns the token in a header. A header that was sent twice arrives with its values joined by commas, and a
 * token never contains a comma. The Python client etcd3 sends its token twice, and etcd uses the first.
 */
function bareToken(values: string): string {
  const comma = values.indexOf(",");
  return (comma < 0 ? values : values.slice(0, comma)).replace(/^Bearer /, "");
}
