import type { Clock, Timer } from "../../lib/ports/clock.ts";

/**
 * A peer counts as unresponsive once it has sent nothing for this long after a proposal. The time is longer than a
 * round trip, and shorter than the shortest pause that a leader detects with the default heartbeat interval.
 */
export const MAX_RESPONSE_MS = 250;

export interface ProposalWithdrawalOptions {
  readonly clock: Clock;
  /** Checks whether anything has arrived from the peer after the given monotonic time. */
  readonly hasReceivedSince: (ms: number) => boolean;
  /** Closes the stream that carries proposals to the peer, and discards its buffered data. */
  readonly closeStream: () => void;
}

/**
 * Withdraws abandoned proposals from an unresponsive peer, which could otherwise read and commit them much later.
 *
 * Closing the stream also discards the proposals of other clients, which then time out and are abandoned in turn. The
 * stream to a peer that responds must therefore stay open.
 */
export class ProposalWithdrawal {
  readonly #options: ProposalWithdrawalOptions;
  /** The time of the first proposal since data last arrived from the peer. Data may have arrived after it. */
  #firstSentMs: number | undefined;
  #timer: Timer | undefined;

  constructor(options: ProposalWithdrawalOptions) {
    this.#options = options;
  }

  onProposalSent(): void {
    if (this.#unansweredSinceMs() === undefined) this.#firstSentMs = this.#options.clock.monotonicMs();
  }

  /** Closes the stream if the peer is unresponsive. If the peer still has time to respond, decides after that time. */
  withdraw(): void {
    this.cancel();
    const sinceMs = this.#unansweredSinceMs();
    if (sinceMs === undefined) return;
    const { clock } = this.#options;
    const waitMs = sinceMs + MAX_RESPONSE_MS - clock.monotonicMs();
    if (waitMs <= 0) this.#closeIfSilentSince(sinceMs);
    else
      this.#timer = clock.after(waitMs, () => {
        this.#closeIfSilentSince(sinceMs);
      });
  }

  cancel(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  #unansweredSinceMs(): number | undefined {
    const sentMs = this.#firstSentMs;
    return sentMs === undefined || this.#options.hasReceivedSince(sentMs) ? undefined : sentMs;
  }

  #closeIfSilentSince(sinceMs: number): void {
    if (this.#options.hasReceivedSince(sinceMs)) return;
    this.#firstSentMs = undefined;
    this.#options.closeStream();
  }
}
