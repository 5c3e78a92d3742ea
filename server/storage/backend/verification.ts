import type { Damage } from "../../lib/ports/damage-error.ts";

/** The approximate number of bytes that one step of a verification reads. Checking them takes under a millisecond. */
export const VERIFY_STEP_BYTES = 256 * 1024;

/** The parts of a member's data, in the order in which a pass verifies them. */
export const VERIFIED_PARTS = ["tables", "records", "wal"] as const;

/** A point from which a pass can resume, even in another process. */
export interface VerifyPosition {
  readonly part: (typeof VERIFIED_PARTS)[number];
  /** The number of a table or of a WAL segment, or the revision of a record. */
  readonly at: number;
}

/** The result of one step. Between two steps, a verification delays no other work of the store. */
export interface VerifyStep {
  readonly position: VerifyPosition;
  readonly bytes: number;
  readonly damage: readonly Damage[];
}

/** The extent of a pass. */
export interface VerifyRange {
  /** Where an earlier process stopped, or undefined for a complete pass. */
  readonly from: VerifyPosition | undefined;
  /** The last revision whose records are read, so that the pass ends even if writes arrive faster than it reads. */
  readonly lastRevision: number;
}
