import { SimpleTokens, tokenIndex } from "../auth/simple-tokens.ts";
import type { Clock } from "../ports/clock.ts";
import type { AppliedIndex } from "./applied-index.ts";

/**
 * The maximum number of calls that may wait for this member to apply a login. A token contains the log index of its
 * login, so a caller could forge a token with an index far in the future.
 */
const MAX_WAITING_CALLS = 1000;

export interface LoginsOptions {
  readonly clock: Clock;
  readonly applied: AppliedIndex;
  /** Resolves when this member has applied every entry that was committed before the call. */
  readonly catchUp: () => Promise<void>;
  readonly ttlMs: number;
  /** How long a call may wait for this member to catch up with the member that issued its token. */
  readonly timeoutMs: number;
}

/**
 * Tracks the users who have logged in with one of etcd's simple tokens. Each login is a log entry, so this member
 * accepts a token only after it has applied that entry.
 */
export class Logins {
  readonly #options: LoginsOptions;
  readonly #tokens: SimpleTokens;
  #waitingCalls = 0;
  /** The total duration of process pauses, during which no token could be used. */
  #pausedMs = 0;

  constructor(options: LoginsOptions) {
    this.#options = options;
    this.#tokens = new SimpleTokens(options.ttlMs);
  }

  add(username: string, token: string): void {
    this.#tokens.assign(token, username, this.#nowMs());
  }

  /** Excludes a process pause from the age of all tokens. */
  afterPause(pausedMs: number): void {
    this.#pausedMs += pausedMs;
  }

  /** Revokes a user's tokens. Call it when the user's password changes or the user is deleted. */
  revokeUser(username: string): void {
    this.#tokens.dropUser(username);
  }

  /** Revokes all tokens. Call it when authentication is disabled. */
  clear(): void {
    this.#tokens.clear();
  }

  /**
   * Returns the user that a token belongs to. Waits only if this member has not applied the login yet. Returns
   * undefined if the token is invalid, if the wait times out, or if too many calls are already waiting.
   */
  userOf(token: string): string | undefined | Promise<string | undefined> {
    const index = tokenIndex(token);
    if (index === undefined) return undefined;
    const { applied } = this.#options;
    return applied.value >= index ? this.#tokens.use(token, this.#nowMs()) : this.#lookUpWhenApplied(token, index);
  }

  /** Checks whether `userOf` would wait, because this member has not applied the token's login yet. */
  isPending(token: string): boolean {
    return (tokenIndex(token) ?? 0) > this.#options.applied.value;
  }

  #nowMs(): number {
    return this.#options.clock.monotonicMs() - this.#pausedMs;
  }

  async #lookUpWhenApplied(token: string, index: number): Promise<string | undefined> {
    if (this.#waitingCalls >= MAX_WAITING_CALLS) return undefined;
    const { applied, clock, timeoutMs, catchUp } = this.#options;
    this.#waitingCalls++;
    const waiting = applied.waitForWithTimeout(index, timeoutMs, clock).finally(() => this.#waitingCalls--);
    // A restore starts a new log, so an older token names an index that is far ahead. A client with a short deadline
    // logs in again only if the member rejects that token in time.
    await Promise.race([waiting, catchUp().catch(() => waiting)]);
    return this.#tokens.use(token, this.#nowMs());
  }
}
