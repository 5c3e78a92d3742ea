import { hexId } from "../base/ids.ts";
import type { Clock } from "../ports/clock.ts";
import type { PastRemoval } from "../ports/log.ts";
import type { Logger } from "../ports/logger.ts";
import { MessageType } from "../proto/raft-message.ts";

/** How often the log says what is waited for, and when for the first time: others may have elected a leader by then. */
const REMIND_MS = 60_000;
const FIRST_REMINDER_MS = 5000;

/** By these somebody becomes leader with this member's help. */
const OF_ELECTIONS: ReadonlySet<MessageType> = new Set([MessageType.Vote, MessageType.PreVote, MessageType.TimeoutNow]);

export interface ElectionHoldOptions {
  /** What the last process was told, if it left a mark (`volume/removal-mark`). */
  readonly past: PastRemoval | undefined;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Whether this process has known a leader. */
  readonly hasHadLeader: () => boolean;
}

/**
 * Keeps a member out of elections of which others say that its cluster has gone on without it: from the moment when it ends for that,
 * and from its next start on. If they say it again it ends again (`removal-claims`, `other-data`); if a leader was elected without it, it
 * counts as before. That they talk to it means nothing: they may not have come to the removals in their logs yet, or have an older copy of
 * their disks. It is no loss either, for who was removed is never taken back under its id, and a cluster that has it elects without it.
 */
export class ElectionHold {
  readonly #options: ElectionHoldOptions;
  #past: PastRemoval | undefined;
  #isEnding = false;
  #remindMs: number;

  constructor(options: ElectionHoldOptions) {
    this.#options = options;
    this.#past = options.past;
    this.#remindMs = options.clock.monotonicMs() + FIRST_REMINDER_MS;
  }

  /** Whether this member neither stands for election nor votes. */
  get isOn(): boolean {
    return this.#isEnding || this.#past !== undefined;
  }

  /** Whether a message is not for a member that abstains. */
  refuses(type: MessageType): boolean {
    return this.isOn && OF_ELECTIONS.has(type);
  }

  /** The member ends, in a moment. */
  end(): void {
    this.#isEnding = true;
  }

  /** To be called at every tick. */
  look(): void {
    if (!this.#past) return;
    const { clock, logger, hasHadLeader } = this.#options;
    const nowMs = clock.monotonicMs();
    if (hasHadLeader()) {
      this.#past = undefined;
    } else if (nowMs >= this.#remindMs) {
      this.#remindMs = nowMs + REMIND_MS;
      logger.warn(
        "others have said that their cluster goes on without this member, which therefore elects nobody, and waits for them: " +
          this.#past.advice,
        { "remote-peer-ids": this.#past.claimants.map(hexId) },
      );
    }
  }
}
