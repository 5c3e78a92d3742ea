import type { ByteString } from "../../lib/base/byte-string.ts";
import type { LeaseId } from "../../lib/base/ids.ts";
import type { Slices } from "../../lib/base/slices.ts";

/** The lease operations that writing keys requires. The lessor implements them. */
export interface KeyLeases {
  /** Returns the key's lease, or 0n if it has none. */
  leaseOf(key: ByteString): LeaseId;
  /** Returns false only if no key in [from, to) has a lease. */
  mayHaveKeysIn(from: ByteString, to: ByteString | undefined): boolean;
  /** Attaches the key to a lease, and detaches it from its previous lease, if any. */
  attach(key: ByteString, lease: LeaseId): void;
  detach(key: ByteString): void;
  /**
   * Runs work that attaches and detaches keys in time slices. Code that reads which keys a lease has must wait until
   * the work completes.
   */
  updateInSlices(work: Slices<void>): Slices<void>;
}
