import type { Revision } from "../../lib/base/ids.ts";
import type { HistoryIndex, KeyHistory } from "./key-history.ts";
import type { KeyRange } from "./key-range.ts";
import type { KeyVersion } from "./key-version.ts";

/** The number of keys visited per time slice. */
export const SLICE_KEYS = 5000;

/** Collects the versions that the keys of a range had at a revision, up to a limit, and counts all of those keys. */
export class VersionCollector {
  versions: KeyVersion[] = [];
  /** The number of visited keys that existed at the revision. */
  count = 0;
  readonly #revision: Revision;
  readonly #filter: ((version: KeyVersion) => boolean) | undefined;
  readonly #take: ((version: KeyVersion, history: KeyHistory) => void) | undefined;
  #remaining: number;

  /** Versions that `filter` rejects are counted but not collected. If `take` is given, it gets them in place of `versions`. */
  constructor(
    revision: Revision,
    maxVersions: number,
    filter?: (version: KeyVersion) => boolean,
    take?: (version: KeyVersion, history: KeyHistory) => void,
  ) {
    this.#take = take;
    this.#filter = filter;
    this.#revision = revision;
    this.#remaining = maxVersions;
  }

  /** Whether the limit is reached, so that further keys are only counted. */
  get isComplete(): boolean {
    return this.#remaining === 0;
  }

  /**
   * Visits as many keys of a range as one time slice allows. Returns the rest of the range, or undefined at its end.
   */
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
    if (this.#take) this.#take(version, history);
    else this.versions.push(version);
  };
}
