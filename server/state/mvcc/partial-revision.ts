import type { ByteString } from "../../lib/base/byte-string.ts";
import type { Revision } from "../../lib/base/ids.ts";
import type { HistoryIndex, KeyHistory } from "./key-history.ts";
import type { KeyIndex } from "./key-index.ts";
import type { KeyRange } from "./key-range.ts";
import type { TreeIndex } from "./tree-index.ts";
import { ChangedKey } from "./txn-index.ts";

/** The index as an operation in the middle of a committed transaction has seen it: with only its first changes. */
export class PartialRevision implements HistoryIndex {
  readonly #index: TreeIndex;
  readonly #main: Revision;
  readonly #changeCount: number;

  constructor(index: TreeIndex, main: Revision, changeCount: number) {
    this.#index = index;
    this.#main = main;
    this.#changeCount = changeCount;
  }

  get(key: ByteString): KeyHistory | undefined {
    const history = this.#index.get(key);
    return history && this.#withoutLaterChanges(history);
  }

  scan(range: KeyRange, limit: number, visit: (history: KeyHistory) => void): KeyRange | undefined {
    return this.#index.scan(range, limit, (history) => {
      const earlier = this.#withoutLaterChanges(history);
      if (earlier) visit(earlier);
    });
  }

  #withoutLaterChanges(history: KeyIndex): KeyHistory | undefined {
    const changes = history.versionsBetween(this.#main - 1, this.#main);
    if (changes.length === 0) return history;
    const version = changes.findLast(({ sub }) => sub < this.#changeCount) ?? history.at(this.#main - 1);
    return version && new ChangedKey(this.#index, history.key, version);
  }
}
