import type { ByteString } from "../base/byte-string.ts";
import type { LeaseId } from "../base/ids.ts";
import type { Slices } from "../base/slices.ts";

/** Which lease owns which key, as writing keys needs it; the lessor is the real one. */
export interface KeyLeases {
  /** 0n if none. */
  leaseOf(key: ByteString): LeaseId;
  /** Takes the key from its former lease, if any. */
  attach(key: ByteString, lease: LeaseId): void;
  detach(key: ByteString): void;
  /** Does work that attaches and detaches in slices. Whoever looks in between is told to wait. */
  updateInSlices(work: Slices<void>): Slices<void>;
}
