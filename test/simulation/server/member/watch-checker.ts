import type { Revision } from "#/server/lib/base/ids.ts";
import { formatChanges, Violation, type Change, type History } from "./history.ts";

/**
 * The events that were delivered to one watcher. If the watch is interrupted, for example by a compaction, the resumed
 * watch gets a new record.
 */
export class WatchRecord {
  readonly watcherName: string;
  readonly from: Revision;
  readonly matchesKey: (key: string) => boolean;
  readonly watchesAllKeys: boolean;
  readonly deliveries: { readonly revision: Revision; readonly changes: readonly Change[] }[] = [];
  /** The revision of the last delivery. The watcher must have received every matching event up to this revision. */
  lastRevision: Revision;

  constructor(watcherName: string, from: Revision, matchesKey?: (key: string) => boolean) {
    this.watcherName = watcherName;
    this.from = from;
    this.matchesKey = matchesKey ?? (() => true);
    this.watchesAllKeys = matchesKey === undefined;
    this.lastRevision = from - 1;
  }

  recordDelivery(revision: Revision, changes: readonly Change[]): void {
    if (revision <= this.lastRevision) {
      throw new Violation(`${this.watcherName}: was given ${String(revision)} after ${String(this.lastRevision)}`);
    }
    this.deliveries.push({ revision, changes });
    this.lastRevision = revision;
  }
}

/** Checks that every watcher receives each matching event exactly once, in order and without gaps. */
export class WatchChecker {
  readonly #records: WatchRecord[] = [];

  get count(): number {
    return this.#records.reduce((sum, record) => sum + record.deliveries.length, 0);
  }

  open(record: WatchRecord): WatchRecord {
    this.#records.push(record);
    return record;
  }

  check(history: History): void {
    for (const { watcherName, from, lastRevision, matchesKey, watchesAllKeys, deliveries } of this.#records) {
      let position = 0;
      for (let revision = from; revision <= lastRevision; revision++) {
        const actualChanges = history.changes(revision);
        const next = deliveries[position]?.revision === revision ? deliveries[position++] : undefined;
        if (!actualChanges) {
          // Every revision has an event, so a watcher of all keys must have missed this one.
          if (watchesAllKeys && revision > 1)
            throw new Violation(`${watcherName}: was given nothing of revision ${String(revision)}`);
          continue;
        }
        const matching = actualChanges.filter(({ key }) => matchesKey(key));
        const expected = matching.length === 0 ? undefined : matching;
        if (formatChanges(revision, expected) !== formatChanges(revision, next?.changes)) {
          const delivered = formatChanges(revision, next?.changes);
          throw new Violation(
            `${watcherName}: watching from ${String(from)}, was given ${delivered}; expected ${formatChanges(revision, expected)}`,
          );
        }
      }
    }
  }
}
