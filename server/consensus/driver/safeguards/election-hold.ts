import { hexId } from "../../../lib/base/ids.ts";
import type { Clock } from "../../../lib/ports/clock.ts";
import type { PastRemoval } from "../../../lib/ports/log.ts";
import type { Logger } from "../../../lib/ports/logger.ts";
import { MessageType } from "../../../lib/proto/raft-message.ts";

/**
 * The interval between warnings about the hold. The first warning is delayed, because the other members may elect a
 * leader in that time.
 */
const REMINDER_INTERVAL_MS = 60_000;
const FIRST_REMINDER_MS = 5000;

/** The messages through which this member could help to elect a leader. */
const ELECTION_MESSAGES: ReadonlySet<MessageType> = new Set([
  MessageType.Vote,
  MessageType.PreVote,
  MessageType.TimeoutNow,
]);

export interface ElectionHoldOptions {
  /**
   * The removal report that this member received before it restarted, if the report was saved in a marker file
   * (`RemovalMarker`).
   */
  readonly pastRemoval: PastRemoval | undefined;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Checks whether this member has had a leader since it started. */
  readonly hasHadLeader: () => boolean;
}

/**
 * Keeps a member from campaigning and voting after peers have reported that the cluster continued without it. This
 * restriction is called the hold. It begins when the member decides to exit because of such a report, and applies again
 * at the next start. If the peers repeat the report, the member exits again (see `RemovalReports` and
 * `IncompatiblePeers`). If the other members elect a leader, the hold is lifted.
 *
 * Ordinary messages from peers do not lift the hold, because those peers may not have applied the removal yet, or may
 * run on an older copy of their disks. The hold does no harm: a removed member never rejoins under the same ID, and a
 * cluster that still includes the member elects a leader without its vote.
 */
export class ElectionHold {
  readonly #options: ElectionHoldOptions;
  #pastRemoval: PastRemoval | undefined;
  #isExiting = false;
  #nextReminderMs: number;

  constructor(options: ElectionHoldOptions) {
    this.#options = options;
    this.#pastRemoval = options.pastRemoval;
    this.#nextReminderMs = options.clock.monotonicMs() + FIRST_REMINDER_MS;
  }

  /** Whether this member must neither campaign nor vote. */
  get isActive(): boolean {
    return this.#isExiting || this.#pastRemoval !== undefined;
  }

  /** Checks whether a message must be dropped because of the hold. */
  shouldDrop(type: MessageType): boolean {
    return this.isActive && ELECTION_MESSAGES.has(type);
  }

  /** Starts the hold for a member that is about to exit. */
  holdUntilExit(): void {
    this.#isExiting = true;
  }

  /**
   * Lifts a hold from before the restart once this member has had a leader, and logs reminders until then. Call it on
   * every tick.
   */
  tick(): void {
    if (!this.#pastRemoval) return;
    const { clock, logger, hasHadLeader } = this.#options;
    const nowMs = clock.monotonicMs();
    if (hasHadLeader()) {
      this.#pastRemoval = undefined;
    } else if (nowMs >= this.#nextReminderMs) {
      this.#nextReminderMs = nowMs + REMINDER_INTERVAL_MS;
      logger.warn(
        "peers reported that the cluster continues without this member, so it does not vote until they are " +
          `reachable again: ${this.#pastRemoval.advice}`,
        { "remote-peer-ids": this.#pastRemoval.reporters.map(hexId) },
      );
    }
  }
}
