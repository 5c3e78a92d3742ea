import type { LimitName } from "./policy.ts";

/**
 * The traffic of one account on this member. A policy change or a snapshot replaces the accounts, and each new account
 * takes over the activity of its predecessor.
 */
export class Activity {
  /** The keys and bytes that this member's proposals in flight may add. */
  pendingKeys = 0;
  pendingBytes = 0;
  /** The number of refused requests, by the limit that they exceeded. */
  readonly refusals: Partial<Record<LimitName, number>> = {};

  /** Whether no request depends on this object, so that an account without keys can be dropped. */
  get isIdle(): boolean {
    return this.pendingKeys === 0 && this.pendingBytes === 0;
  }

  countRefusal(limit: LimitName): void {
    this.refusals[limit] = (this.refusals[limit] ?? 0) + 1;
  }
}
