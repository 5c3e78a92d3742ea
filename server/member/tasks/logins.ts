import { fromEtcdToken, SimpleTokens, tokenIndex } from "../../state/auth/simple-tokens.ts";
import { equalBytes } from "../../lib/base/bytes.ts";
import type { Clock } from "../../lib/ports/clock.ts";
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
  /** Returns undefined if the user does not exist. */
  readonly passwordHashOf: (username: string) => Uint8Array | undefined;
  readonly hasEtcdPeer: () => boolean;
  readonly ttlMs: number;
  /** How long a call may wait for this member to catch up with the member that issued its token. */
  readonly timeoutMs: number;
}

/**
 * Tracks the users who have logged in with one of etcd's simple tokens. Each login is a log entry, so this member
 * accepts a token only after it has applied that entry. A token ends in that entry's index, or in the one before if etcd
 * has issued it.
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

  /** Whether an etcd member must know this member's tokens too. */
  get hasEtcdPeer(): boolean {
    return this.#options.hasEtcdPeer();
  }

  add(username: string, token: string): void {
    this.#tokens.assign(token, { username, passwordHash: this.#options.passwordHashOf(username) }, this.#nowMs());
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
    return this.#isPending(token, index) ? this.#lookUpWhenApplied(token, index) : this.#use(token, index);
  }

  /** Checks whether `userOf` would wait, because this member may not have applied the token's login yet. */
  isPending(token: string): boolean {
    const index = tokenIndex(token);
    return index !== undefined && this.#isPending(token, index);
  }

  #isPending(token: string, index: number): boolean {
    const applied = this.#options.applied.value;
    return index > applied || (index === applied && !this.#tokens.has(token));
  }

  #use(token: string, index: number): string | undefined {
    const nowMs = this.#nowMs();
    const owner = this.#tokens.use(token, nowMs) ?? this.#tokens.use(fromEtcdToken(token, index), nowMs);
    if (!owner?.passwordHash) return undefined;
    // A snapshot can change a password without the entry that revokes its tokens.
    const currentHash = this.#options.passwordHashOf(owner.username);
    return currentHash && equalBytes(currentHash, owner.passwordHash) ? owner.username : undefined;
  }

  #nowMs(): number {
    return this.#options.clock.monotonicMs() - this.#pausedMs;
  }

  async #lookUpWhenApplied(token: string, index: number): Promise<string | undefined> {
    if (this.#waitingCalls >= MAX_WAITING_CALLS) return undefined;
    const { catchUp } = this.#options;
    this.#waitingCalls++;
    const waiting = this.#waitForLogin(token, index).finally(() => this.#waitingCalls--);
    // A restore starts a new log, so an older token names an index that is far ahead. A client with a short deadline
    // logs in again only if the member rejects that token in time.
    await Promise.race([waiting, catchUp().catch(() => waiting)]);
    return this.#use(token, index);
  }

  async #waitForLogin(token: string, index: number): Promise<void> {
    const { applied, clock, timeoutMs } = this.#options;
    const deadlineMs = clock.monotonicMs() + timeoutMs;
    if ((await applied.waitForWithTimeout(index, timeoutMs, clock)) && !this.#tokens.has(token))
      await applied.waitForWithTimeout(index + 1, deadlineMs - clock.monotonicMs(), clock);
  }
}
