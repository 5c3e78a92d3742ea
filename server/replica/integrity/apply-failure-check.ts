import { DomainError } from "../../base/domain-error.ts";
import { hexId, type Index, type NodeId } from "../../base/ids.ts";
import type { Clock } from "../../ports/clock.ts";
import type { Logger } from "../../ports/logger.ts";
import type { EntryOutcome, PeerCalls } from "../../ports/network.ts";
import { pause } from "../../ports/pause.ts";
import type { Replica } from "../../data-dir/replica.ts";
import type { StoreFlusher } from "../store/store-flusher.ts";

/** How long a peer may take to say what became of an entry, and how long it is left alone after that. */
const PEER_TIMEOUT_MS = 1000;
const RETRY_MS = 100;

/** This member has made another state of the log than the others have: it must not go on. */
export class DivergenceError extends Error {
  override readonly name = "DivergenceError";
}

export interface ApplyFailureCheckOptions {
  readonly selfId: NodeId;
  readonly replica: Replica;
  readonly flusher: StoreFlusher;
  readonly calls: PeerCalls;
  readonly clock: Clock;
  readonly logger: Logger;
  /** This member is the odd one out: the process has to end. */
  readonly onFailure: (error: unknown) => void;
}

/**
 * Decides what happens when a bug keeps this member from applying an entry. The member asks the voters for their
 * outcome. If most of them failed too, every member skips the entry and continues. A member that disagrees with the
 * majority exits, so that it does not write or serve state that the others lack.
 */
export class ApplyFailureCheck {
  readonly #options: ApplyFailureCheckOptions;
  /** The entry at which this member stands still. */
  #failingIndex: Index | undefined;
  readonly #disputedIndexes = new Set<Index>();
  #isStopped = false;

  constructor(options: ApplyFailureCheckOptions) {
    this.#options = options;
  }

  /** What became of an entry here. A peer that asks has failed at it: if this member has not, one of them is wrong. */
  reportOutcome(index: Index): EntryOutcome {
    const { consistentIndex, failedEntries } = this.#options.replica.machine;
    if (this.#failingIndex === index || failedEntries.list.includes(index)) return "failed";
    if (index > consistentIndex) return "pending";
    if (!this.#disputedIndexes.has(index)) {
      this.#disputedIndexes.add(index);
      this.#verifyApplied(index).catch(this.#options.onFailure);
    }
    return "applied";
  }

  /** Resolves when the entry is to be passed over, as the others do. Rejects with a DivergenceError, or a fault: stopped. */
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
    throw new DivergenceError(
      `the other members applied entry ${String(index)}, but this member failed to apply it and wrote none ` +
        "of it. Restart the member. If it exits at this entry again, replace it",
      { cause },
    );
  }

  stop(): void {
    this.#isStopped = true;
  }

  async #verifyApplied(index: Index): Promise<void> {
    if ((await this.#majorityOutcome(index, "applied")) === "applied") return;
    const { replica, flusher } = this.#options;
    replica.machine.failedEntries.recordDivergence(index);
    await flusher.flush();
    throw new DivergenceError(
      `a majority of members failed to apply entry ${String(index)}, but this member applied it, so its data ` +
        "has diverged; replace this member",
    );
  }

  /** What became of the entry on most voters. A tie counts as applied: what can be done is right. */
  async #majorityOutcome(index: Index, localOutcome: EntryOutcome): Promise<EntryOutcome> {
    const { replica, clock } = this.#options;
    for (;;) {
      if (this.#isStopped) throw new DomainError("stopped");
      const { voters } = replica.confState;
      const outcomes = await Promise.all(voters.map((id) => this.#fetchOutcome(id, index, localOutcome)));
      const count = (expected: EntryOutcome): number => outcomes.filter((outcome) => outcome === expected).length;
      if (2 * count("failed") > voters.length) return "failed";
      if (2 * count("applied") >= voters.length && voters.length > 0) return "applied";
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
