import { DomainError } from "../../../lib/base/domain-error.ts";
import { hexId, type Index, type NodeId } from "../../../lib/base/ids.ts";
import type { Clock } from "../../../lib/ports/clock.ts";
import type { Logger } from "../../../lib/ports/logger.ts";
import type { EntryOutcome, PeerCalls } from "../../../lib/ports/network.ts";
import { pause } from "../../../lib/ports/pause.ts";
import type { Replica } from "../../data-dir/replica.ts";
import type { StoreFlusher } from "../store/store-flusher.ts";

/** How long a peer may take to report its outcome for an entry. */
const PEER_TIMEOUT_MS = 1000;
/** The delay before the peers are polled again. */
const RETRY_MS = 100;

/** The fatal error of a member whose state differs from its peers' after it has applied the same log. */
export class DivergenceError extends Error {
  override readonly name = "DivergenceError";
}

export interface ApplyFailureCheckOptions {
  readonly selfId: NodeId;
  readonly replica: Replica;
  /** Returns the index of the snapshot with which the current store began, or 0. A snapshot lists no skipped entries. */
  readonly bornAt: () => Promise<Index>;
  readonly flusher: StoreFlusher;
  readonly calls: PeerCalls;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Called when this member disagrees with the majority. The process must exit. */
  readonly onFailure: (error: unknown) => void;
}

/**
 * Decides what happens when this member fails to apply an entry because of a bug. The member requests each voter's
 * outcome for that entry. If most voters failed too, every member skips the entry and continues. A member that
 * disagrees with the majority exits, so that it does not write or serve state that the others lack.
 */
export class ApplyFailureCheck {
  readonly #options: ApplyFailureCheckOptions;
  /** The index of the entry that failed to apply. This member is blocked at that entry. */
  #failingIndex: Index | undefined;
  readonly #disputedIndexes = new Set<Index>();
  #isStopped = false;

  constructor(options: ApplyFailureCheckOptions) {
    this.#options = options;
  }

  /**
   * Returns this member's outcome for an entry. A peer requests the outcome when the entry has failed to apply on some
   * member. If this member applied the entry, the members disagree, so this member also checks its own outcome against
   * the majority.
   */
  async reportOutcome(index: Index): Promise<EntryOutcome> {
    const { replica } = this.#options;
    const { machine } = replica;
    const bornAt = await this.#options.bornAt();
    const { consistentIndex, failedEntries } = machine;
    if (this.#failingIndex === index || failedEntries.list.includes(index)) return "failed";
    if (index > consistentIndex || replica.machine !== machine) return "pending";
    if (index <= bornAt || failedEntries.mayHaveDropped(index)) return "unknown";
    if (!this.#disputedIndexes.has(index)) {
      this.#disputedIndexes.add(index);
      this.#verifyApplied(index).catch(this.#options.onFailure);
    }
    return "applied";
  }

  /**
   * Resolves when the entry is to be skipped, because most voters failed to apply it too. Rejects with a
   * DivergenceError, or with the fault "stopped".
   */
  async confirmSkip(index: Index, cause: unknown): Promise<void> {
    const { selfId, logger } = this.#options;
    this.#failingIndex = index;
    logger.error("failed to apply a log entry; asking the other members for their result", {
      "local-member-id": hexId(selfId),
      index,
      error: cause instanceof Error ? (cause.stack ?? cause.message) : String(cause),
    });
    const majority = await this.#majorityOutcome(index, "failed");
    this.#failingIndex = undefined;
    if (majority === "failed") return;
    const others = majority === "applied" ? "the other members applied" : "too few members know whether they skipped";
    throw new DivergenceError(
      `${others} entry ${String(index)}, but this member failed to apply it and wrote none ` +
        "of it. Restart the member. If it exits at this entry again, replace it",
      { cause },
    );
  }

  stop(): void {
    this.#isStopped = true;
  }

  async #verifyApplied(index: Index): Promise<void> {
    const { replica, flusher } = this.#options;
    const { machine } = replica;
    // A snapshot replaces the effect of the entry with the leader's.
    if ((await this.#majorityOutcome(index, "applied")) !== "failed" || replica.machine !== machine) return;
    machine.failedEntries.recordDivergence(index);
    await flusher.flush();
    throw new DivergenceError(
      `a majority of members failed to apply entry ${String(index)}, but this member applied it, so its data ` +
        "has diverged; replace this member",
    );
  }

  /**
   * Polls the voters until a majority has the same outcome for the entry, and returns that outcome. A tie counts as
   * "applied", because applying an entry is preferable to skipping it. The outcome is "unknown" once so many voters
   * cannot know theirs that no majority can report a failure.
   */
  async #majorityOutcome(index: Index, localOutcome: EntryOutcome): Promise<EntryOutcome> {
    const { replica, clock } = this.#options;
    for (;;) {
      if (this.#isStopped) throw new DomainError("stopped");
      const { voters } = replica.confState;
      const outcomes = await Promise.all(voters.map((id) => this.#fetchOutcome(id, index, localOutcome)));
      const count = (expected: EntryOutcome): number => outcomes.filter((outcome) => outcome === expected).length;
      if (2 * count("failed") > voters.length) return "failed";
      if (2 * count("applied") >= voters.length && voters.length > 0) return "applied";
      if (2 * (count("applied") + count("unknown")) >= voters.length && voters.length > 0) return "unknown";
      await pause(clock, RETRY_MS);
    }
  }

  async #fetchOutcome(id: NodeId, index: Index, localOutcome: EntryOutcome): Promise<EntryOutcome> {
    const { selfId, replica, calls } = this.#options;
    if (id === selfId) return localOutcome;
    const urls = replica.machine.membership.member(id)?.peerUrls ?? [];
    try {
      return await calls.entryOutcome(urls, index, PEER_TIMEOUT_MS);
    } catch {
      return "pending";
    }
  }
}
