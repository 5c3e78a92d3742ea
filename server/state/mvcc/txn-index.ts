import { must } from "../../lib/base/assert.ts";
import { bytesOf, type ByteString } from "../../lib/base/byte-string.ts";
import type { Revision } from "../../lib/base/ids.ts";
import { LargeMap } from "../../lib/base/large-map.ts";
import type { HistoryIndex, KeyHistory } from "./key-history.ts";
import type { KeyRange } from "./key-range.ts";
import type { KeyVersion } from "./key-version.ts";
import { TreeIndex } from "./tree-index.ts";

/** A transaction's view of the index, with its staged changes overlaid on the committed keys. */
export class TxnIndex implements HistoryIndex {
  readonly #committedIndex: TreeIndex;
  readonly #changed = new LargeMap<KeyVersion>();
  /** The changed keys in order. It is built on the first scan, because few transactions scan after a change. */
  #sortedChanges: TreeIndex | undefined;

  constructor(committedIndex: TreeIndex) {
    this.#committedIndex = committedIndex;
  }

  add(key: ByteString, version: KeyVersion): void {
    this.#changed.set(key, version);
    this.#sortedChanges?.add(key, this.#sortedChanges.get(key), version);
  }

  get(key: ByteString): KeyHistory | undefined {
    const version = this.#changed.get(key);
    return version ? new ChangedKey(this.#committedIndex, key, version) : this.#committedIndex.get(key);
  }

  scan(range: KeyRange, limit: number, visit: (history: KeyHistory) => void): KeyRange | undefined {
    const changed: ByteString[] = [];
    const remainingChangedRange = this.#orderedChanges().scan(range, limit, ({ key }) => changed.push(key));
    // If changed keys remain, stop at the first of them, so that the next call visits it.
    const scanRange: KeyRange = remainingChangedRange
      ? { from: range.from, to: remainingChangedRange.from, isSingle: false }
      : range;
    let nextChangeIndex = 0;
    const visitChanged = (isBefore: (key: ByteString) => boolean): void => {
      for (let key = changed[nextChangeIndex]; key !== undefined && isBefore(key); key = changed[++nextChangeIndex]) {
        visit(must(this.get(key)));
      }
    };
    const rest = this.#committedIndex.scan(scanRange, limit, (history) => {
      const { key } = history;
      visitChanged((other) => other <= key);
      if (!this.#changed.has(key)) visit(history);
    });
    visitChanged((key) => rest === undefined || key < rest.from);
    return rest ? { ...rest, to: range.to } : remainingChangedRange;
  }

  #orderedChanges(): TreeIndex {
    if (this.#sortedChanges) return this.#sortedChanges;
    this.#sortedChanges = new TreeIndex();
    for (const [key, version] of this.#changed) this.#sortedChanges.add(key, undefined, version);
    return this.#sortedChanges;
  }
}

/** A key that a transaction has changed. Its newest version is the given one, and older versions come from the index. */
export class ChangedKey implements KeyHistory {
  readonly #committedIndex: TreeIndex;
  readonly key: ByteString;
  readonly #newest: KeyVersion;

  constructor(committedIndex: TreeIndex, key: ByteString, newest: KeyVersion) {
    this.#committedIndex = committedIndex;
    this.key = key;
    this.#newest = newest;
  }

  get keyLength(): number {
    return this.key.length;
  }

  get isAlive(): boolean {
    return !this.#newest.isTombstone;
  }

  get createRevision(): Revision {
    return this.#newest.createRevision;
  }

  get version(): number {
    return this.#newest.version;
  }

  copyKey(into: Uint8Array, offset: number): number {
    into.set(bytesOf(this.key), offset);
    return offset + this.key.length;
  }

  newest(): KeyVersion {
    return this.#newest;
  }

  isAliveAt(revision: Revision): boolean {
    return this.at(revision)?.isTombstone === false;
  }

  at(revision: Revision): KeyVersion | undefined {
    return revision >= this.#newest.main ? this.#newest : this.#committedIndex.get(this.key)?.at(revision);
  }
}
