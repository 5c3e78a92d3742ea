/** The alphabet and the length of a token's random part. */
const LETTERS = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ";
const PREFIX_LENGTH = 16;
/**
 * The maximum number of tokens. Beyond it, the least recently used token is dropped, and its client must log in again.
 */
const MAX_TOKENS = 100_000;

/** The user of a token, and the hash of the password with which it logged in. */
export interface TokenOwner {
  readonly username: string;
  readonly passwordHash: Uint8Array | undefined;
}

interface Login {
  readonly owner: TokenOwner;
  readonly expiryMs: number;
}

/**
 * Holds simple tokens, which are opaque. Every member records a token when it applies the login (etcd
 * auth/simple_token.go). Tokens are kept only in memory, and expire `ttlMs` after their last use. Times are
 * milliseconds on a monotonic clock.
 */
export class SimpleTokens {
  readonly #ttlMs: number;
  /** The logins by token, in order of expiry. Using a token moves it to the end. */
  readonly #logins = new Map<string, Login>();

  constructor(ttlMs: number) {
    this.#ttlMs = ttlMs;
  }

  get count(): number {
    return this.#logins.size;
  }

  has(token: string): boolean {
    return this.#logins.has(token);
  }

  assign(token: string, owner: TokenOwner, nowMs: number): void {
    this.#touch(token, owner, nowMs);
    this.#dropExpired(nowMs);
  }

  /** Returns the token's user and restarts its TTL. Returns undefined if the token is unknown or has expired. */
  use(token: string, nowMs: number): TokenOwner | undefined {
    const login = this.#logins.get(token);
    if (!login) return undefined;
    if (login.expiryMs < nowMs) {
      this.#logins.delete(token);
      return undefined;
    }
    this.#touch(token, login.owner, nowMs);
    return login.owner;
  }

  /** Invalidates all tokens of a user, who must then log in again. */
  dropUser(username: string): void {
    for (const [token, login] of this.#logins) if (login.owner.username === username) this.#logins.delete(token);
  }

  clear(): void {
    this.#logins.clear();
  }

  #touch(token: string, owner: TokenOwner, nowMs: number): void {
    this.#logins.delete(token);
    this.#logins.set(token, { owner, expiryMs: nowMs + this.#ttlMs });
  }

  #dropExpired(nowMs: number): void {
    for (const [token, { expiryMs }] of this.#logins) {
      if (expiryMs >= nowMs && this.#logins.size <= MAX_TOKENS) return;
      this.#logins.delete(token);
    }
  }
}

/**
 * Generates the random part of a new token. `randomBelow` must draw from the operating system's random number
 * generator.
 */
export function tokenPrefix(randomBelow: (bound: number) => number): string {
  let prefix = "";
  for (let i = 0; i < PREFIX_LENGTH; i++) prefix += LETTERS[randomBelow(LETTERS.length)] ?? "";
  return prefix;
}

/**
 * Builds the complete token. The token includes the index of the log entry that created it, so that a member can wait
 * until it has applied that entry before it looks up the token.
 */
export function simpleToken(prefix: string, index: number): string {
  return `${prefix}.${String(index)}`;
}

/** Returns Kvorum's form of a token that etcd has issued. etcd's ends in the index before its entry. */
export function fromEtcdToken(token: string, index: number): string {
  return simpleToken(token.slice(0, token.indexOf(".")), index + 1);
}

/** Returns the log index in a token, or undefined if the token is malformed. */
export function tokenIndex(token: string): number | undefined {
  const digits = /^[^.]*\.(\d{1,20})$/.exec(token)?.[1];
  return digits === undefined ? undefined : Number(digits);
}
