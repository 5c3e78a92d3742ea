import { assert, must } from "../../lib/base/assert.ts";
import { NO_NODE } from "../../lib/base/ids.ts";
import type { Index, Term } from "../../lib/base/ids.ts";
import type { ConfState, Entry, HardState, Snapshot, SnapshotMetadata } from "../../lib/proto/raft-message.ts";
import { emptyConfiguration, confStateOf } from "./configuration.ts";
import { limitEntries } from "./limit-entries.ts";
import { PackedEntries } from "./packed-entries.ts";
import type { Storage } from "./storage.ts";

/**
 * An in-memory Storage. Tests use it on its own. A server uses it alongside the WAL, to keep the tail of the log
 * readable.
 */
export class MemoryStorage implements Storage {
  #hardState: HardState = { term: 0, vote: NO_NODE, commit: 0 };
  #snapshot: Snapshot = {
    data: undefined,
    metadata: { confState: confStateOf(emptyConfiguration), index: 0, term: 0 },
  };
  /** The last compacted entry, which precedes the first available one. */
  #base: { readonly index: Index; readonly term: Term } = { index: 0, term: 0 };
  /**
   * The entries after `#base`, up to `#packedIndex`. They are packed, which means stored in shared byte pages instead
   * of as separate objects.
   */
  readonly #packed = new PackedEntries();
  #packedIndex: Index = 0;
  /** The entries after `#packedIndex`. */
  #entries: Entry[] = [];

  initialState(): { readonly hardState: HardState; readonly confState: ConfState } {
    return { hardState: this.#hardState, confState: this.#snapshot.metadata.confState };
  }

  entries(lo: Index, hi: Index, maxSize: number): readonly Entry[] | undefined {
    if (lo <= this.#base.index) return undefined;
    assert(hi <= this.lastIndex() + 1, "the requested entries are within the log");
    const first = this.#packedIndex + 1;
    if (lo >= first) return limitEntries(this.#entries.slice(lo - first, hi - first), maxSize);
    const packed = this.#packed.entries(lo, Math.min(hi, first), maxSize);
    const continuesUnpacked = hi > first && lo + packed.length === first;
    return limitEntries(continuesUnpacked ? packed.concat(this.#entries.slice(0, hi - first)) : packed, maxSize);
  }

  term(index: Index): Term | undefined {
    if (index > this.#packedIndex) return this.#entries[index - this.#packedIndex - 1]?.term;
    if (index > this.#base.index) return this.#packed.term(index);
    return index === this.#base.index ? this.#base.term : undefined;
  }

  /** Returns the data size of an entry, which must be in this storage. */
  dataBytes(index: Index): number {
    if (index <= this.#packedIndex) return this.#packed.dataBytes(index);
    return must(this.#entries[index - this.#packedIndex - 1]).data?.length ?? 0;
  }

  firstIndex(): Index {
    return this.#base.index + 1;
  }

  lastIndex(): Index {
    return this.#packedIndex + this.#entries.length;
  }

  snapshot(): Snapshot {
    return this.#snapshot;
  }

  setHardState(hardState: HardState): void {
    this.#hardState = hardState;
  }

  /**
   * Appends entries, replacing any stored ones from their first index on. Skips indexes that are already compacted or
   * packed.
   */
  append(entries: readonly Entry[]): void {
    const newEntries = entries.filter((entry) => entry.index > this.#packedIndex);
    const first = newEntries[0];
    if (first === undefined) return;
    const keepCount = first.index - this.#packedIndex - 1;
    assert(keepCount <= this.#entries.length, "a log has no gaps");
    this.#entries.length = keepCount;
    for (const entry of newEntries) this.#entries.push(entry);
  }

  /**
   * Moves the entries up to `index` into packed pages. The entries must already be applied, which means that they never
   * change and are rarely read.
   */
  pack(index: Index): void {
    const count = Math.min(index - this.#packedIndex, this.#entries.length);
    if (count <= 0) return;
    for (let i = 0; i < count; i++) this.#packed.push(this.#entries[i] as Entry);
    this.#entries = this.#entries.slice(count);
    this.#packedIndex += count;
  }

  /** Resets the storage to a snapshot. Returns false if the existing snapshot is at least as recent. */
  applySnapshot(snapshot: Snapshot): boolean {
    const { index, term } = snapshot.metadata;
    if (this.#snapshot.metadata.index >= index) return false;
    this.#snapshot = snapshot;
    this.#base = { index, term };
    this.#packed.dropUpTo(Infinity);
    this.#packedIndex = index;
    this.#entries = [];
    return true;
  }

  /** Creates a snapshot at an index of the log. Returns false if the existing snapshot is at least as recent. */
  createSnapshot(index: Index, confState: ConfState, data: Uint8Array | undefined): boolean {
    if (index <= this.#snapshot.metadata.index) return false;
    const term = must(this.term(index), "a snapshot is made at an index of the log");
    const metadata: SnapshotMetadata = { confState, index, term };
    this.#snapshot = { data, metadata };
    return true;
  }

  /** Discards the entries up to `index`, which must have been applied. */
  compact(index: Index): void {
    if (index <= this.#base.index) return;
    const term = must(this.term(index), "the compaction index is within the log");
    this.#packed.dropUpTo(index);
    if (index > this.#packedIndex) {
      this.#entries = this.#entries.slice(index - this.#packedIndex);
      this.#packedIndex = index;
    }
    this.#base = { index, term };
  }
}
