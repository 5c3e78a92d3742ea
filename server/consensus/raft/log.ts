import { assert, must } from "../../lib/base/assert.ts";
import type { Index, Term } from "../../lib/base/ids.ts";
import { EntryType, type Entry, type Snapshot } from "../../lib/proto/raft-message.ts";
import { ApplyWindow } from "./apply-window.ts";
import { entriesSize, limitEntries } from "./limit-entries.ts";
import type { Storage } from "./storage.ts";
import { Unstable } from "./unstable.ts";

/** The index and term of an entry. Two logs that match at an entry also match at all earlier ones (Raft thesis 3.5). */
export interface EntryId {
  readonly index: Index;
  readonly term: Term;
}

/**
 * Checks whether a log that ends at `end` is at least as up to date as one that ends at `other` (Raft thesis 3.6.1).
 */
export function isUpToDate(end: EntryId, other: EntryId): boolean {
  return end.term > other.term || (end.term === other.term && end.index >= other.index);
}

/** An entry counts as at least this large toward `maxUnstableApplySize`, which thus also limits the number of entries. */
const MIN_UNSTABLE_APPLY_SIZE = 1024;

/** The replicated log: the entries in storage followed by the unstable ones, with the commit and applied indexes. */
export class Log {
  /** The highest index that the current term's leader has announced as synced (see `early-commit.ts`). */
  announced: Index = 0;
  readonly #storage: Storage;
  readonly #unstable: Unstable;
  readonly #window: ApplyWindow;
  readonly #maxUnstableApplySize: number;
  #committed: Index;
  /**
   * The slice that was last read for sending. Up-to-date followers all get the same slice, so it is read and measured
   * only once.
   */
  #cachedSlice: { readonly lo: Index; readonly hi: Index; readonly entries: readonly Entry[] } | undefined;

  /**
   * `maxApplyingSize` limits the encoded size of the entries that were delivered to the application but not yet
   * applied. See `RaftConfig` for `maxUnstableApplySize`.
   */
  constructor(storage: Storage, maxApplyingSize: number, maxUnstableApplySize = 0) {
    this.#storage = storage;
    this.#maxUnstableApplySize = maxUnstableApplySize;
    this.#unstable = new Unstable(storage.lastIndex() + 1);
    this.#committed = storage.firstIndex() - 1;
    this.#window = new ApplyWindow(this.#committed, maxApplyingSize);
  }

  get committed(): Index {
    return this.#committed;
  }

  /** On the leader, the highest index that any member may have committed. */
  get possibleCommit(): Index {
    return Math.max(this.#committed, this.announced);
  }

  /** The last index that the application has applied. */
  get applied(): Index {
    return this.#window.applied;
  }

  get firstIndex(): Index {
    return this.#unstable.firstIndex ?? this.#storage.firstIndex();
  }

  get lastIndex(): Index {
    return this.#unstable.lastIndex ?? this.#storage.lastIndex();
  }

  /** The index up to which storage is known to hold this log's entries. Beyond it, storage may hold replaced ones. */
  get stableIndex(): Index {
    return this.#unstable.stableIndex;
  }

  get lastEntryId(): EntryId {
    const index = this.lastIndex;
    return { index, term: must(this.term(index), "the last entry has a term") };
  }

  /** Whether there are entries that storage may not hold yet, including those being written. */
  get hasUnstableEntries(): boolean {
    return this.#unstable.hasEntries;
  }

  /** Whether a received snapshot is not yet written. Until it is, no entries are applied and no campaign starts. */
  get hasUnstableSnapshot(): boolean {
    return this.#unstable.snapshot !== undefined;
  }

  get hasNextUnstableEntries(): boolean {
    return this.#unstable.hasNextEntries;
  }

  /** Returns the term of an entry, or undefined if it is compacted or does not exist. */
  term(index: Index): Term | undefined {
    const unstable = this.#unstable.term(index);
    if (unstable !== undefined) return unstable;
    if (index + 1 < this.firstIndex || index > this.lastIndex) return undefined;
    return this.#storage.term(index);
  }

  matches({ index, term }: EntryId): boolean {
    return this.term(index) === term;
  }

  /**
   * Checks whether a log that ends at `otherLast` is at least as up to date as this one, and so holds all of its
   * committed entries (Raft thesis 3.6.1).
   */
  isUpToDate(otherLast: EntryId): boolean {
    return isUpToDate(otherLast, this.lastEntryId);
  }

  /**
   * Appends a leader's entries after `previous`. Returns false if the log does not contain `previous`. Matching entries
   * are kept. The first conflicting entry and all later ones are replaced.
   */
  maybeAppend(previous: EntryId, entries: readonly Entry[], leaderCommit: Index): boolean {
    if (!this.matches(previous)) return false;
    const firstNew = entries.findIndex((entry) => !this.matches(entry));
    if (firstNew >= 0) {
      assert(must(entries[firstNew]).index > this.#committed, "a committed entry is never replaced");
      this.append(firstNew === 0 ? entries : entries.slice(firstNew));
    }
    this.commitTo(Math.min(leaderCommit, previous.index + entries.length));
    return true;
  }

  append(entries: readonly Entry[]): void {
    const first = entries[0];
    if (first === undefined) return;
    assert(first.index > this.#committed, "a committed entry is never replaced");
    this.#cachedSlice = undefined;
    this.#unstable.truncateAndAppend(entries);
  }

  /**
   * Finds the last entry at which this log may match another log, given one entry of that log. This is the highest
   * index at or below `index` whose term is at most `term`. The returned term is 0 if the local term at that index is
   * unknown.
   */
  findConflictByTerm(index: Index, term: Term): EntryId {
    for (let probeIndex = index; probeIndex > 0; probeIndex--) {
      const localTerm = this.term(probeIndex);
      if (localTerm === undefined) return { index: probeIndex, term: 0 };
      if (localTerm <= term) return { index: probeIndex, term: localTerm };
    }
    return { index: 0, term: 0 };
  }

  /** Advances the commit index. It never decreases. */
  commitTo(index: Index): void {
    if (index <= this.#committed) return;
    assert(index <= this.lastIndex, "the commit index is within the log; was the log truncated or lost?");
    this.#committed = index;
  }

  /** Commits up to an index that a quorum has stored, if the entry there has the given term (Raft thesis 3.6.2). */
  maybeCommit(entryId: EntryId): boolean {
    if (entryId.term === 0 || entryId.index <= this.#committed || !this.matches(entryId)) return false;
    this.commitTo(entryId.index);
    return true;
  }

  /**
   * Records that the application has applied up to `index`. `size` is the encoded size of the newly applied entries.
   */
  appliedTo(index: Index, size: number): void {
    assert(
      index <= this.#committed && index >= this.applied,
      "the applied index never decreases or exceeds the commit index",
    );
    this.#window.appliedTo(index, size);
  }

  /**
   * Returns the entries that are ready to apply. `allowUnstable` is valid only if the caller writes entries before it
   * applies them.
   */
  nextCommittedEntries(allowUnstable: boolean): readonly Entry[] {
    if (!this.hasNextCommittedEntries(allowUnstable)) return [];
    const entries = this.slice(
      this.#window.applying + 1,
      this.#maxAppliable(allowUnstable) + 1,
      this.#window.remainingBytes,
    );
    return must(entries, "committed entries that are not applied are not compacted");
  }

  hasNextCommittedEntries(allowUnstable: boolean): boolean {
    if (this.#window.isPaused || this.hasUnstableSnapshot || this.#window.applying >= this.#committed) return false;
    return this.#window.applying < this.#maxAppliable(allowUnstable);
  }

  /** Records that these committed entries were delivered to the application. */
  acceptApplying(entries: readonly Entry[], allowUnstable: boolean): void {
    const last = must(entries.at(-1), "there is at least one entry to apply").index;
    assert(last <= this.#committed, "only committed entries are applied");
    this.#window.accept(last, { size: entriesSize(entries), hasMore: last < this.#maxAppliable(allowUnstable) });
  }

  nextUnstableEntries(): readonly Entry[] {
    return this.#unstable.nextEntries();
  }

  nextUnstableSnapshot(): Snapshot | undefined {
    return this.#unstable.nextSnapshot();
  }

  /** Marks the unstable entries and snapshot as being written. */
  acceptUnstable(): void {
    this.#unstable.acceptInProgress();
  }

  /** Records that storage holds all entries up to this one. */
  stableTo({ index, term }: EntryId): void {
    this.#unstable.stableTo(index, term);
  }

  /** Records that storage holds the snapshot at this index. */
  stableSnapshotTo(index: Index): void {
    this.#unstable.stableSnapshotTo(index);
  }

  /** Returns the snapshot to send, or undefined if none is available yet. */
  snapshot(): Snapshot | undefined {
    return this.#unstable.snapshot ?? this.#storage.snapshot();
  }

  /** Resets the log to a received snapshot. */
  restore(snapshot: Snapshot): void {
    this.#cachedSlice = undefined;
    this.#committed = snapshot.metadata.index;
    this.#unstable.restore(snapshot);
  }

  /** Returns the entries from `index` on, limited to `maxSize` encoded bytes, or undefined if `index` is compacted. */
  entriesFrom(index: Index, maxSize: number): readonly Entry[] | undefined {
    const hi = this.lastIndex + 1;
    if (index >= hi) return [];
    if (this.#cachedSlice?.lo === index && this.#cachedSlice.hi === hi && index >= this.firstIndex)
      return this.#cachedSlice.entries;
    const entries = this.slice(index, hi, maxSize);
    if (entries !== undefined && entries.length > 0) this.#cachedSlice = { lo: index, hi, entries };
    return entries;
  }

  /** Returns the entries in [lo, hi), limited to `maxSize` encoded bytes, or undefined if `lo` is compacted. */
  slice(lo: Index, hi: Index, maxSize: number): readonly Entry[] | undefined {
    assert(lo <= hi && hi <= this.lastIndex + 1, "a slice lies within the log");
    if (lo < this.firstIndex) return undefined;
    if (lo === hi) return [];
    const { offset } = this.#unstable;
    if (lo >= offset) return limitEntries(this.#unstable.slice(lo, hi), maxSize);

    const storedEnd = Math.min(hi, offset);
    const stored = this.#storage.entries(lo, storedEnd, maxSize);
    if (stored === undefined || hi <= offset || stored.length < storedEnd - lo) return stored;
    const remainingBytes = maxSize - entriesSize(stored);
    if (remainingBytes <= 0) return stored;
    const unstable = limitEntries(this.#unstable.slice(offset, hi), remainingBytes);
    // limitEntries returns at least one entry, regardless of its size. The result already has entries from storage, so
    // omit that entry if it is too large.
    if (unstable.length === 1 && entriesSize(unstable) > remainingBytes) return stored;
    return [...stored, ...unstable];
  }

  /**
   * A committed entry is durable on a quorum, so it need not wait for the local write. A membership change does wait,
   * because a member that forgot it after a crash could count votes in an outdated configuration.
   */
  #maxAppliable(allowUnstable: boolean): Index {
    if (allowUnstable || this.#committed <= this.stableIndex) return this.#committed;
    let [last, size] = [this.stableIndex, 0];
    for (; last < this.#committed; last++) {
      const { type, data } = this.#unstable.entry(last + 1);
      size += Math.max(data?.length ?? 0, MIN_UNSTABLE_APPLY_SIZE);
      if (type !== EntryType.Normal || size > this.#maxUnstableApplySize) break;
    }
    return last;
  }
}
