import type { ByteString } from "../../lib/base/byte-string.ts";
import type { Revision } from "../../lib/base/ids.ts";
import type { KeyIndex } from "./key-index.ts";
import type { KeyRange } from "./key-range.ts";
import type { KeyVersion } from "./key-version.ts";
import type { TreeIndex } from "./tree-index.ts";

/** The number of keys in one batch. */
const BATCH_KEYS = 1000;

/** A key, and the version that a change has given it. */
export interface ChangedVersion {
  readonly name: ByteString;
  readonly version: KeyVersion;
}

/**
 * The changes of a revision that is written in pieces. They may not fit in memory, so this holds only the keys and ranges
 * that the entry or its lease names, and finds the changes in the key index.
 */
export class PiecedChanges {
  readonly #index: TreeIndex;
  readonly #main: Revision;
  readonly #targets: (ByteString | KeyRange)[] = [];
  #count = 0;

  constructor(index: TreeIndex, main: Revision) {
    this.#index = index;
    this.#main = main;
  }

  get count(): number {
    return this.#count;
  }

  /** Adds the next change. `target` is its key, or the range whose deletion has caused it. */
  add(target: ByteString | KeyRange): void {
    if (typeof target === "string" || target !== this.#targets.at(-1)) this.#targets.push(target);
    this.#count++;
  }

  /** Yields the changes in order. Each batch is the work of one time slice, and may be empty. */
  *batches(): Generator<readonly ChangedVersion[]> {
    const batch: ChangedVersion[] = [];
    let nextSub = 0;
    const visit = (history: KeyIndex): void => {
      const version = history.versionsBetween(this.#main - 1, this.#main).find(({ sub }) => sub === nextSub);
      if (!version) return;
      batch.push({ name: history.key, version });
      nextSub++;
    };
    for (const target of this.#targets) {
      if (typeof target === "string") {
        const history = this.#index.get(target);
        if (history) visit(history);
        if (batch.length >= BATCH_KEYS) yield batch.splice(0);
        continue;
      }
      for (let rest: KeyRange | undefined = target; rest;) {
        rest = this.#index.scan(rest, BATCH_KEYS, visit);
        yield batch.splice(0);
      }
    }
    yield batch;
  }
}
