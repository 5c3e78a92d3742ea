import { DomainError } from "../base/domain-error.ts";
import { recordBytes } from "../mvcc/key-version.ts";
import type { RangePlan } from "../mvcc/range-plan.ts";

/** What the ranges of one transaction may bring together; the one that exceeds it is the last one. */
const MAX_BYTES = 1024 * 1024 * 1024;

/**
 * What the ranges of one transaction have left to bring. A request of some kilobytes may ask thousands of times for all keys:
 * every member would work that out, and run out of memory. The transaction itself is not touched by it, only its answer: whether
 * there is one to be made is not the same on all members.
 */
export class RangeAllowance {
  #remainingBytes = MAX_BYTES;

  get isUsedUp(): boolean {
    return this.#remainingBytes < 0;
  }

  spend({ neededVersions }: RangePlan): void {
    this.#remainingBytes -= recordBytes(neededVersions);
  }

  /** To be asked before an answer is made of ranges. Fault: response-too-large. */
  check(): void {
    if (!this.isUsedUp) return;
    const detail =
      `(${String(MAX_BYTES - this.#remainingBytes)} vs. ${String(MAX_BYTES)}): the ranges of this transaction read at least that many bytes; ` +
      "give them a limit, or read them outside of the transaction";
    throw new DomainError("response-too-large", { detail });
  }
}
