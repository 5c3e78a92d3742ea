import { RpcError } from "../rpc/status.ts";
import { isTokenRejection } from "./transient-failure.ts";

/** Who calls: what `etcdctl --user name:password` gives. */
export interface UserLogin {
  readonly name: string;
  readonly password: string;
}

/** The metadata of a call by which the server knows the caller. */
export type CallMetadata = Readonly<Record<string, string>>;

const NO_METADATA: CallMetadata = {};

/** What a cluster says to a login while authentication is off: it asks nobody who they are. */
const AUTH_NOT_ENABLED = "etcdserver: authentication is not enabled";
/** And to a call without a token once it is on. */
const USER_NAME_EMPTY = "etcdserver: user name is empty";
/** When users or roles changed between the look at who calls and the answer. */
const AUTH_REVISION_OLD = "etcdserver: revision of auth store is old";

/**
 * The token of a user: fetched when it is first needed, and anew when a server refuses it, which it does when the token
 * has expired, the server has started again, or users and roles have changed.
 */
export class Login {
  readonly #authenticate: (() => Promise<string>) | undefined;
  #token: Promise<string> | undefined;
  #metadata: CallMetadata = NO_METADATA;

  /** Without a way to authenticate, calls carry no token. */
  constructor(authenticate: (() => Promise<string>) | undefined) {
    this.#authenticate = authenticate;
  }

  /** What is known now; streams, which begin at once, go with it. */
  get metadata(): CallMetadata {
    return this.#metadata;
  }

  /** Logs in unless that was done. All that wait share one login. */
  async ready(): Promise<CallMetadata> {
    if (this.#authenticate === undefined) return NO_METADATA;
    const pendingToken = (this.#token ??= this.#authenticate());
    try {
      const metadata = { token: await pendingToken };
      if (pendingToken === this.#token) this.#metadata = metadata;
      return metadata;
    } catch (error) {
      if (pendingToken === this.#token) this.forget();
      // The next call asks again: it may be switched on at any time.
      if (hasMessage(error, AUTH_NOT_ENABLED)) return NO_METADATA;
      throw error;
    }
  }

  /** The next call logs in again. */
  forget(): void {
    this.#token = undefined;
    this.#metadata = NO_METADATA;
  }

  /** Makes a call with the token; once more with a new one if this one is refused, for then nothing has happened. */
  async call<T>(send: (metadata: CallMetadata) => Promise<T>): Promise<T> {
    const metadata = await this.ready();
    try {
      return await send(metadata);
    } catch (error) {
      // A certificate is looked at anew with each call, and nothing has happened.
      if (this.#authenticate === undefined && hasMessage(error, AUTH_REVISION_OLD)) return send(metadata);
      const isRejected = isTokenRejection(error) || (metadata === NO_METADATA && hasMessage(error, USER_NAME_EMPTY));
      if (this.#authenticate === undefined || !isRejected) throw error;
      // Another call may have renewed it in the meantime.
      if (this.#metadata === metadata || this.#metadata["token"] === metadata["token"]) this.forget();
      return send(await this.ready());
    }
  }
}

function hasMessage(error: unknown, text: string): boolean {
  return error instanceof RpcError && error.message === text;
}
