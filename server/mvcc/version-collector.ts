import type { Revision } from "../base/ids.ts";
import type { HistoryIndex, KeyHistory } from "./key-history.ts";
import type { KeyRange } from "./key-range.ts";
import type { KeyVersion } from "./key-version.ts";

/** Keys that one slice visits. */
const SLICE_KEYS = 5000;

/** The versions that the keys of a range had at a revision: as many as are wanted, and the number of all. */
export class VersionCollector {
  versions: KeyVersion[] = [];
  /** Keys that had a value. */
  count = 0;
  readonly #revision: Revision;
  readonly #filter: ((version: KeyVersion) => boolean) | undefined;
  #remaining: number;

  /** Versions that do not pass are only counted. */
  constructor(revision: Revision, maxVersions: number, filter?: (version: KeyVersion) => boolean) {
    this.#filter = filter;
    this.#revision = revision;
    this.#remaining = maxVersions;
  }

  /** The rest is only counted. */
  get isComplete(): boolean {
    return this.#remaining === 0;
  }

  /** Visits some thousand keys of a range; returns where to go on, undefined at its end. */
  visit(index: HistoryIndex, range: KeyRange): KeyRange | undefined {
    if (!range.isSingle) return index.scan(range, SLICE_KEYS, this.#visit);
    const history = index.get(range.from);
    if (history) this.#visit(history);
    return undefined;
  }

  readonly #visit = (history: KeyHistory): void => {
    if (this.#remaining === 0) {
      if (history.isAliveAt(this.#revision)) this.count++;
      return;
    }
    const version = history.at(this.#revision);
    if (!version || version.isTombstone) return;
    this.count++;
    if (this.#filter?.(version) === false) return;
    this.#remaining--;
    this.versions.push(version);
  };
}
