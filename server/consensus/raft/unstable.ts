import { assert, must } from "../../lib/base/assert.ts";
import type { Index, Term } from "../../lib/base/ids.ts";
import type { Entry, Snapshot } from "../../lib/proto/raft-message.ts";

/**
 * The tail of the log that storage may not hold yet: new entries and a received snapshot. They stay here until their
 * write is confirmed. If `offset` is at or below storage's last index, the next write truncates storage.
 */
export class Unstable {
  #entries: Entry[] = [];
  #snapshot: Snapshot | undefined;
  #isSnapshotInProgress = false;
  #stableIndexBeforeSnapshot: Index = 0;
  /** The index of the first unstable entry, or of the next one if there are none. */
  #offset: Index;
  /** Entries below this index are being written. Invariant: offset <= inProgressEnd. */
  #inProgressEnd: Index;

  constructor(offset: Index) {
    this.#offset = offset;
    this.#inProgressEnd = offset;
  }

  get offset(): Index {
    return this.#offset;
  }

  /** The index up to which storage is known to hold the log. A snapshot counts only once it is written. */
  get stableIndex(): Index {
    return this.#snapshot === undefined ? this.#offset - 1 : this.#stableIndexBeforeSnapshot;
  }

  /** Whether there are unstable entries, including those being written. */
  get hasEntries(): boolean {
    return this.#entries.length > 0;
  }

  /** Whether there are entries whose write has not started. */
  get hasNextEntries(): boolean {
    return this.#offset + this.#entries.length > this.#inProgressEnd;
  }

  /** The unstable snapshot, even if it is being written. */
  get snapshot(): Snapshot | undefined {
    return this.#snapshot;
  }

  /** The first index of the log, if there is an unstable snapshot. */
  get firstIndex(): Index | undefined {
    return this.#snapshot === undefined ? undefined : this.#snapshot.metadata.index + 1;
  }

  /** The last index of the log, if there is an unstable entry or snapshot. */
  get lastIndex(): Index | undefined {
    if (this.#entries.length > 0) return this.#offset + this.#entries.length - 1;
    return this.#snapshot?.metadata.index;
  }

  term(index: Index): Term | undefined {
    if (index >= this.#offset) return this.#entries[index - this.#offset]?.term;
    return this.#snapshot?.metadata.index === index ? this.#snapshot.metadata.term : undefined;
  }

  /** Returns the entries whose write has not started. */
  nextEntries(): readonly Entry[] {
    return this.hasNextEntries ? this.#entries.slice(this.#inProgressEnd - this.#offset) : [];
  }

  /** Returns the snapshot if its write has not started. */
  nextSnapshot(): Snapshot | undefined {
    return this.#isSnapshotInProgress ? undefined : this.#snapshot;
  }

  /** Marks all entries and the snapshot as being written. */
  acceptInProgress(): void {
    this.#inProgressEnd = Math.max(this.#inProgressEnd, this.#offset + this.#entries.length);
    if (this.#snapshot !== undefined) this.#isSnapshotInProgress = true;
  }

  /**
   * Drops the entries up to this one, which have been written. Does nothing if the entry is not here, for example
   * because it was replaced during the write. The caller must guarantee that no write in progress can still replace it.
   */
  stableTo(index: Index, term: Term): void {
    if (index < this.#offset || this.term(index) !== term) return;
    this.#entries = this.#entries.slice(index + 1 - this.#offset);
    this.#offset = index + 1;
    this.#inProgressEnd = Math.max(this.#inProgressEnd, this.#offset);
  }

  /** Drops the snapshot at this index, which has been written. */
  stableSnapshotTo(index: Index): void {
    if (this.#snapshot?.metadata.index !== index) return;
    this.#snapshot = undefined;
    this.#isSnapshotInProgress = false;
  }

  /** Resets the contents to a received snapshot. */
  restore(snapshot: Snapshot): void {
    this.#stableIndexBeforeSnapshot = Math.min(this.stableIndex, snapshot.metadata.index);
    this.#offset = snapshot.metadata.index + 1;
    this.#inProgressEnd = this.#offset;
    this.#entries = [];
    this.#snapshot = snapshot;
    this.#isSnapshotInProgress = false;
  }

  /** Appends entries, replacing any from their first index on. The replaced indexes will be written again. */
  truncateAndAppend(entries: readonly Entry[]): void {
    const from = must(entries[0], "there is at least one entry to append").index;
    assert(from <= this.#offset + this.#entries.length, "a log has no gaps");
    if (from <= this.#offset) {
      this.#entries = [...entries];
      this.#offset = from;
      this.#inProgressEnd = from;
      return;
    }
    this.#entries.length = from - this.#offset;
    this.#inProgressEnd = Math.min(this.#inProgressEnd, from);
    for (const entry of entries) this.#entries.push(entry);
  }

  entry(index: Index): Entry {
    return must(this.#entries[index - this.#offset], "the entry is unstable");
  }

  /** Returns the entries in [lo, hi), which must all be unstable. */
  slice(lo: Index, hi: Index): readonly Entry[] {
    assert(lo >= this.#offset && lo <= hi && hi <= this.#offset + this.#entries.length, "the entries are unstable");
    return this.#entries.slice(lo - this.#offset, hi - this.#offset);
  }
}
