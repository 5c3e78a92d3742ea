import type { Index, Term } from "../../lib/base/ids.ts";
import type { ConfState, Entry, HardState, Snapshot } from "../../lib/proto/raft-message.ts";

/**
 * Raft's read access to the persisted log and state. Raft never writes to it: the code that handles a Ready does. All
 * methods are synchronous.
 */
export interface Storage {
  /** Returns the initial state. Called once. */
  initialState(): { readonly hardState: HardState; readonly confState: ConfState };
  /**
   * Returns the entries in [lo, hi), limited to `maxSize` encoded bytes but at least one entry. Returns undefined if
   * `lo` is compacted. The caller must not modify the array. For applied entries that must first be read from disk, the
   * result is empty and the leader retries later.
   */
  entries(lo: Index, hi: Index, maxSize: number): readonly Entry[] | undefined;
  /**
   * Returns the term of an entry, including the one just before the first. Returns undefined if it is compacted or does
   * not exist yet, and also while an applied entry must first be read from disk.
   */
  term(index: Index): Term | undefined;
  /** The first index that `entries` can return; older ones are part of the snapshot. */
  firstIndex(): Index;
  /** Returns the last index, or `firstIndex() - 1` if there are no entries. */
  lastIndex(): Index;
  /** Returns the latest snapshot, or undefined if one must be prepared first. In that case Raft retries later. */
  snapshot(): Snapshot | undefined;
}
