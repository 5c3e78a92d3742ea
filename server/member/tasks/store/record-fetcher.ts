import { must } from "../../../lib/base/assert.ts";
import { rowKey } from "../../../storage/backend/revision.ts";
import type { Store } from "../../../storage/backend/store.ts";
import type { SizedRevision } from "../../../state/mvcc/fetching.ts";
import type { LoopClock } from "../../../lib/ports/clock.ts";
import { isUnreadable } from "../../../lib/ports/damage-error.ts";
import type { RecordSource } from "./record-source.ts";

/**
 * A lookup is sent as soon as it has this many records or bytes. The size is limited because all reads of a lookup
 * resume in the same event-loop iteration.
 */
const MAX_LOOKUP_RECORDS = 64;
const MAX_LOOKUP_BYTES = 256 * 1024;

interface Lookup {
  readonly store: Store;
  readonly keys: Uint8Array[];
  bytes: number;
  readonly rows: PromiseWithResolvers<readonly (Uint8Array | undefined)[]>;
}

/**
 * Fetches records from the store. Reads that arrive in the same event-loop iteration are batched into one lookup,
 * because a round trip to the thread pool costs several times as much as finding one record.
 */
export class RecordFetcher {
  readonly #clock: LoopClock;
  readonly #records: RecordSource;
  /** The lookup that further reads can still join. */
  #openLookup: Lookup | undefined;

  constructor(clock: LoopClock, records: RecordSource) {
    this.#clock = clock;
    this.#records = records;
  }

  /** Resolves with the records in the order of `revisions`. They must exist, because the key index refers to them. */
  async fetch(revisions: readonly SizedRevision[], store: Store): Promise<readonly Uint8Array[]> {
    if (this.#openLookup?.store !== store) this.#sendLookup();
    const lookup = (this.#openLookup ??= this.#beginLookup(store));
    const from = lookup.keys.length;
    for (const revision of revisions) {
      lookup.keys.push(rowKey(revision));
      lookup.bytes += revision.rowBytes ?? 0;
    }
    if (lookup.keys.length >= MAX_LOOKUP_RECORDS || lookup.bytes >= MAX_LOOKUP_BYTES) this.#sendLookup();
    try {
      return takeRecords(revisions, await lookup.rows.promise, from);
    } catch (error) {
      if (!isUnreadable(error)) throw error;
      return this.#records.read(store, revisions);
    }
  }

  #beginLookup(store: Store): Lookup {
    this.#clock.nextIteration(() => this.#sendLookup());
    return { store, keys: [], bytes: 0, rows: Promise.withResolvers() };
  }

  #sendLookup(): void {
    const lookup = this.#openLookup;
    this.#openLookup = undefined;
    lookup?.rows.resolve(lookup.store.getMany(lookup.keys));
  }
}

function takeRecords(
  revisions: readonly SizedRevision[],
  rows: readonly (Uint8Array | undefined)[],
  from: number,
): readonly Uint8Array[] {
  return revisions.map((_, index) => must(rows[from + index], "every record in the key index exists in the store"));
}
