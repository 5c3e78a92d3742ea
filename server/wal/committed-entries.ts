import type { Index } from "../base/ids.ts";
import type { Entry } from "../proto/raft-message.ts";
import type { WalItem } from "./wal-contents.ts";

/** Who takes the entries of a log. */
export interface EntryVisitor {
  /** The next committed entry; indexes ascend. */
  readonly entry: (entry: Entry) => void;
  /** Committed entries that the log does not hold (any more), because a snapshot stands for them. */
  readonly gap: (from: Index, to: Index) => void;
}

/**
 * Picks the committed entries out of a log's items, each once and in order. An entry that was written is held back
 * until a hard state says that it is committed: until then a later one may replace it. So memory holds no more than
 * the entries that were uncommitted at one time.
 */
export class CommittedEntries {
  readonly #visitor: EntryVisitor;
  /** Consecutive; they follow what has been handed on. */
  #pending: Entry[] = [];
  #deliveredIndex: Index;
  #commit: Index = 0;

  /** Entries up to `after` are taken as known. */
  constructor(visitor: EntryVisitor, after: Index = 0) {
    this.#visitor = visitor;
    this.#deliveredIndex = after;
  }

  readonly visit = (item: WalItem): void => {
    if (item.kind === "entry") this.#addPending(item.entry);
    else if (item.kind === "hard-state") this.#commitTo(item.hardState.commit);
    else if (item.kind === "snapshot") this.#skipTo(item.snapshot.index);
  };

  /** The last index that was handed on or skipped. */
  get deliveredIndex(): Index {
    return this.#deliveredIndex;
  }

  /** Written and not known to be committed. */
  get uncommitted(): readonly Entry[] {
    return this.#pending;
  }

  /** Once all has been read: the indexes that were committed but not found; undefined if there is none. */
  finish(): { readonly from: Index; readonly to: Index } | undefined {
    this.#commitTo(this.#commit);
    return this.#commit > this.#deliveredIndex ? { from: this.#deliveredIndex + 1, to: this.#commit } : undefined;
  }

  #addPending(entry: Entry): void {
    if (entry.index <= this.#deliveredIndex) return;
    const position = entry.index - this.#deliveredIndex - 1;
    if (position < this.#pending.length) this.#pending.length = position;
    // A log whose first segments were released begins later.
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

  /** A snapshot that goes beyond what the log holds stands for all up to its index. */
  #skipTo(index: Index): void {
    const last = this.#pending.at(-1)?.index ?? this.#deliveredIndex;
    if (index <= last) return;
    this.#visitor.gap(this.#deliveredIndex + 1, index);
    this.#pending = [];
    this.#deliveredIndex = index;
  }
}
