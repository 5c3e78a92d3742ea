import type { Caller } from "../../state/auth/caller.ts";
import type { Index } from "../../lib/base/ids.ts";
import { WrappedCall } from "./wrapped-call.ts";

/** The results of a call's auth checks, and the state for which they hold. */
export interface AuthChecks {
  readonly appliedIndex: Index;
  readonly unixSeconds: number;
  caller: Caller | Promise<Caller> | undefined;
  /** The request for which the caller has all permissions. */
  permitted: object | undefined;
}

/** The context of a call whose steps share their auth checks, such as the rate limits, the quota and the proposal. */
export class CheckedCall extends WrappedCall {
  #checks: AuthChecks | undefined;

  /**
   * Returns the results that still hold. Only a log entry can revoke a token or change a permission. A signed token
   * expires at a whole second, and a simple one at least a second after its last use. A call that has waited past an
   * entry or a whole second is therefore checked again.
   */
  checksAt(appliedIndex: Index, unixMs: number): AuthChecks {
    const unixSeconds = Math.floor(unixMs / 1000);
    if (this.#checks?.appliedIndex !== appliedIndex || this.#checks.unixSeconds !== unixSeconds)
      this.#checks = { appliedIndex, unixSeconds, caller: undefined, permitted: undefined };
    return this.#checks;
  }
}
