import { DomainError } from "../../lib/base/domain-error.ts";
import { recordBytes, type KeyVersion } from "../mvcc/key-version.ts";

/**
 * The limit on the total bytes that the ranges of one transaction read. It is checked between ranges, so the last range
 * that is read may exceed it.
 */
const MAX_BYTES = 1024 * 1024 * 1024;

/**
 * Limits how much data the ranges of one transaction may read. Without a limit, a request of a few kilobytes could read
 * all keys thousands of times. The limit affects only the response, never the transaction's changes.
 */
export class RangeAllowance {
  #remainingBytes = MAX_BYTES;

  readonly spend = (versions: readonly KeyVersion[]): void => {
    this.#remainingBytes -= recordBytes(versions);
  };

  /** Throws response-too-large if the limit has been exceeded. Call it before building a response from ranges. */
  check(): void {
    if (this.#remainingBytes >= 0) return;
    const detail =
      `(${String(MAX_BYTES - this.#remainingBytes)} vs. ${String(MAX_BYTES)}): the ranges of this transaction read at least that many bytes; ` +
      "read them in pages, outside of the transaction";
    throw new DomainError("response-too-large", { detail });
  }
}
