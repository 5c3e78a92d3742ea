import type { Index } from "../../lib/base/ids.ts";
import type { Entry } from "../../lib/proto/raft-message.ts";
import type { WalSnapshot } from "./record.ts";
import type { WalItem } from "./wal-contents.ts";

/** Receives the committed entries of a log. */
export interface EntryVisitor {
  /** Receives the next committed entry, in index order. */
  readonly entry: (entry: Entry) => void;
  /** Receives a range of committed indexes that the log does not hold, because a snapshot covers them. */
  readonly gap: (from: Index, to: Index) => void;
}

/**
 * Extracts the committed entries from a log's items, each once and in order. An entry is buffered until a hard state
 * shows it as committed, because a later entry may replace it before then. Memory use is therefore limited to the
 * entries that were uncommitted at the same time.
 */
export class CommittedEntries {
  readonly #visitor: EntryVisitor;
  /** The consecutive entries that follow `#deliveredIndex`. */
  #pending: Entry[] = [];
  #deliveredIndex: Index;
  #commit: Index = 0;

  /** Entries up to and including `after` are skipped. */
  constructor(visitor: EntryVisitor, after: Index = 0) {
    this.#visitor = visitor;
    this.#deliveredIndex = after;
  }

  readonly visit = (item: WalItem): void => {
    if (item.kind === "entry") this.#addPending(item.entry);
    else if (item.kind === "hard-state") this.#commitTo(item.hardState.commit);
    else if (item.kind === "snapshot") this.#onMarker(item.snapshot);
  };

  /** The last index that was delivered to the visitor or skipped. */
  get deliveredIndex(): Index {
    return this.#deliveredIndex;
  }

  /** The entries that were written but are not known to be committed. */
  get uncommitted(): readonly Entry[] {
    return this.#pending;
  }

  /** Returns the range of committed indexes that were not found, if any. Call it after all items have been read. */
  finish(): { readonly from: Index; readonly to: Index } | undefined {
    this.#commitTo(this.#commit);
    return this.#commit > this.#deliveredIndex ? { from: this.#deliveredIndex + 1, to: this.#commit } : undefined;
  }

  #addPending(entry: Entry): void {
    if (entry.index <= this.#deliveredIndex) return;
    const position = entry.index - this.#deliveredIndex - 1;
    if (position < this.#pending.length) this.#pending.length = position;
    // If the log's first segments were deleted, its entries start at a later index.
    else if (position > this.#pending.length) this.#skipTo(entry.index - 1);
    this.#pending.push({ ...entry, data: entry.data?.slice() });
  }

  #commitTo(commit: Index): void {
    this.#commit = Math.max(this.#commit, commit);
    const count = Math.min(this.#commit - this.#deliveredIndex, this.#pending.length);
    if (count <= 0) return;
    for (const entry of this.#pending.splice(0, count)) {
      this.#visitor.entry(entry);
      this.#deliveredIndex = entry.index;
    }
  }

  /** A marker commits the entries up to its own. A received snapshot replaces them instead, even if they are longer. */
  #onMarker({ index, term }: WalSnapshot): void {
    const entry = this.#pending[index - this.#deliveredIndex - 1];
    if (entry?.term === term) return this.#commitTo(index);
    if (entry) this.#pending = [];
    this.#skipTo(index);
  }

  /** Reports a gap up to `index`, if `index` is beyond the entries read so far. A snapshot covers that range. */
  #skipTo(index: Index): void {
    const last = this.#pending.at(-1)?.index ?? this.#deliveredIndex;
    if (index <= last) return;
    this.#visitor.gap(this.#deliveredIndex + 1, index);
    this.#pending = [];
    this.#deliveredIndex = index;
  }
}
