import { RpcError } from "../lib/rpc/status.ts";
import { isTokenRejection } from "./transient-failure.ts";

/** The credentials of a user, as in `etcdctl --user name:password`. */
export interface UserLogin {
  readonly name: string;
  readonly password: string;
}

/** The gRPC metadata that identifies the caller to the server. */
export type CallMetadata = Readonly<Record<string, string>>;

const NO_METADATA: CallMetadata = {};

/** The error for a login while authentication is disabled. */
const AUTH_NOT_ENABLED = "etcdserver: authentication is not enabled";
/** The error for a call without a token while authentication is enabled. */
const USER_NAME_EMPTY = "etcdserver: user name is empty";
/** The error that the server returns if users or roles changed after it had authenticated the caller. */
const AUTH_REVISION_OLD = "etcdserver: revision of auth store is old";

/**
 * Manages a user's auth token. The token is fetched on first use, and again whenever a server rejects it. A server
 * rejects a token after the token has expired, the server has restarted, or users or roles have changed.
 */
export class Login {
  readonly #authenticate: (() => Promise<string>) | undefined;
  #token: Promise<string> | undefined;
  #metadata: CallMetadata = NO_METADATA;
  /** The result of the last login, even if its token has been discarded. */
  #lastMetadata: CallMetadata = NO_METADATA;

  /** If `authenticate` is undefined, calls carry no token. */
  constructor(authenticate: (() => Promise<string>) | undefined) {
    this.#authenticate = authenticate;
  }

  /**
   * The newest metadata, without waiting for a login. Streams use it, because they start immediately. A server rejects an
   * expired token with an error that a retry resolves. Without a token, a stream would fail for good, or act as the user
   * of the client's certificate.
   */
  get metadata(): CallMetadata {
    return this.#metadata === NO_METADATA ? this.#lastMetadata : this.#metadata;
  }

  /** Logs in if there is no token yet, and returns the metadata for a call. Concurrent callers share one login. */
  async ensureLoggedIn(): Promise<CallMetadata> {
    if (this.#authenticate === undefined) return NO_METADATA;
    const pendingToken = (this.#token ??= this.#authenticate());
    try {
      const metadata = { token: await pendingToken };
      this.#lastMetadata = metadata;
      if (pendingToken === this.#token) this.#metadata = metadata;
      return metadata;
    } catch (error) {
      if (pendingToken === this.#token) this.discardToken();
      // Continue without a token. The next call tries again, because authentication may be enabled at any time.
      if (hasMessage(error, AUTH_NOT_ENABLED)) return (this.#lastMetadata = NO_METADATA);
      throw error;
    }
  }

  /** Discards the token, so that the next call logs in again. */
  discardToken(): void {
    this.#token = undefined;
    this.#metadata = NO_METADATA;
  }

  /** Checks whether a call failed only because it began before authentication was enabled. */
  isMissing(metadata: CallMetadata, error: unknown): boolean {
    return this.#authenticate !== undefined && metadata === NO_METADATA && hasMessage(error, USER_NAME_EMPTY);
  }

  /**
   * Makes a call with the token. A call whose token is rejected has no effect, so it is repeated once with a new token.
   */
  async call<T>(send: (metadata: CallMetadata) => Promise<T>): Promise<T> {
    const metadata = await this.ensureLoggedIn();
    try {
      return await send(metadata);
    } catch (error) {
      // Without a user, the server identifies the client by its certificate on each call. The rejected call had no
      // effect, so repeat it.
      if (this.#authenticate === undefined && hasMessage(error, AUTH_REVISION_OLD)) return send(metadata);
      const isRejected = isTokenRejection(error) || this.isMissing(metadata, error);
      if (this.#authenticate === undefined || !isRejected) throw error;
      // Keep the token if another call has already renewed it.
      if (this.#metadata === metadata || this.#metadata["token"] === metadata["token"]) this.discardToken();
      return send(await this.ensureLoggedIn());
    }
  }
}

function hasMessage(error: unknown, text: string): boolean {
  return error instanceof RpcError && error.message === text;
}
