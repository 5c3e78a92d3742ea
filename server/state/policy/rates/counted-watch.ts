import { DomainError } from "../../../lib/base/domain-error.ts";
import type { RateClock } from "../../../lib/scheduling/rate-limit.ts";
import type { Activity } from "../activity.ts";
import type { Demand } from "./demand.ts";

/** The memory of one reference to an account. */
const ACCOUNT_BYTES = 16;

/** One open watch in the accounts that it overlaps. Call `release` once when the watch ends. */
export class CountedWatch {
  readonly #clock: RateClock;
  readonly #overlapped: readonly Activity[];
  /** The accounts that contain all watched keys. Only they pay for events, because an event may belong to any key. */
  readonly #containing: readonly Activity[];

  /** Throws "too-many-watches" if one of the accounts has reached its limit. */
  constructor(clock: RateClock, demands: readonly Demand[]) {
    for (const { account } of demands) {
      const { activity, scope, name } = account;
      const { watches: maxWatches = Infinity } = activity.limits;
      if (activity.watches < maxWatches) continue;
      activity.countRefusal("watches");
      const detail =
        `for ${scope} "${name}": it has ${String(activity.watches)} of ${String(maxWatches)} watches on this member; ` +
        "cancel other watches, or raise the limit";
      throw new DomainError("too-many-watches", { detail });
    }
    this.#clock = clock;
    this.#overlapped = demands.map(({ account }) => account.activity);
    this.#containing = demands.filter(({ containsKeys }) => containsKeys).map(({ account }) => account.activity);
    for (const activity of this.#overlapped) activity.watches++;
  }

  /** The memory that this object uses. */
  get bytes(): number {
    return this.#overlapped.length * ACCOUNT_BYTES;
  }

  /** Whether the read limits allow the watch to read more events from the history. Waiting requests come first. */
  get mayReadHistory(): boolean {
    return this.#containing.every((activity) => {
      const limit = activity.rateLimit("readBytesPerSecond", this.#clock);
      return !limit || (!limit.hasDebt && limit.waiting === 0);
    });
  }

  /**
   * Counts delivered events. Only events from the history are charged to the read limits. A delayed live event would
   * have to be read from the history later, which costs the member more than sending it now.
   */
  countEvents(bytes: number, source: "live" | "history"): void {
    for (const activity of this.#containing) {
      activity.readBytes += bytes;
      if (source === "history") activity.rateLimit("readBytesPerSecond", this.#clock)?.take(bytes);
    }
  }

  release(): void {
    for (const activity of this.#overlapped) activity.watches--;
  }
}
