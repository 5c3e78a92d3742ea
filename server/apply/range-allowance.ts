import { DomainError } from "../base/domain-error.ts";
import { recordBytes } from "../mvcc/key-version.ts";
import type { RangePlan } from "../mvcc/range-plan.ts";

/** The maximum total size of the ranges in one transaction. No further range is read after the one that exceeds it. */
const MAX_BYTES = 1024 * 1024 * 1024;

/**
 * Limits how much data the ranges of one transaction may read. A request of a few kilobytes can read all keys thousands
 * of times, and every member would run out of memory evaluating it. The limit affects only the response, never the
 * transaction's changes, because members differ in whether they build a response.
 */
export class RangeAllowance {
  #remainingBytes = MAX_BYTES;

  get isUsedUp(): boolean {
    return this.#remainingBytes < 0;
  }

  spend({ neededVersions }: RangePlan): void {
    this.#remainingBytes -= recordBytes(neededVersions);
  }

  /** Throws response-too-large if the limit has been exceeded. Call it before building a response from ranges. */
  check(): void {
    if (!this.isUsedUp) return;
    const detail =
      `(${String(MAX_BYTES - this.#remainingBytes)} vs. ${String(MAX_BYTES)}): the ranges of this transaction read at least that many bytes; ` +
      "give them a limit, or read them outside of the transaction";
    throw new DomainError("response-too-large", { detail });
  }
}
