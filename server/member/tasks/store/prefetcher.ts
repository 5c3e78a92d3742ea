import { upcomingReads } from "../../../state/apply/upcoming-reads.ts";
import { must } from "../../../lib/base/assert.ts";
import type { Index } from "../../../lib/base/ids.ts";
import { unlessUnreadable } from "../../../lib/ports/damage-error.ts";
import type { InternalRaftRequest } from "../../../lib/proto/gen/raft_internal_pb.js";
import { tryFastDecodeEntry } from "../../../lib/proto/entry-codec.ts";
import { EntryType, type Entry } from "../../../lib/proto/raft-message.ts";
import type { Replica } from "../../data-dir/replica.ts";
import type { StoreReader } from "./store-reader.ts";

/** Prefetching decodes each entry a second time, so it is limited to a small number of small entries. */
const MAX_ENTRIES = 64;
const MAX_ENTRY_BYTES = 16_000;
const MAX_DECODED_BYTES = 128 * 1024;

/**
 * Loads the records that upcoming log entries need into the value cache, while the current entry waits for a record
 * from the store. Entries are applied one at a time, so each entry would otherwise make its own round trip to the
 * thread pool.
 */
export class Prefetcher {
  readonly #replica: Replica;
  readonly #reader: StoreReader;
  /** The index of the last examined entry, so that no entry is examined twice. */
  #lastExaminedIndex: Index = 0;

  constructor(replica: Replica, reader: StoreReader) {
    this.#replica = replica;
    this.#reader = reader;
  }

  /**
   * Loads the records for the entries that follow `index`. `entries` must be consecutive. No entry may be applied until
   * the promise resolves. This ensures that each record is still the newest version of its key, so that no compaction
   * deletes it.
   */
  async prefetchAfter(index: Index, entries: readonly Entry[]): Promise<void> {
    const { mvcc } = this.#replica.machine;
    const first = must(entries[0]).index;
    const upcomingEntries = entries.slice(
      Math.max(index, this.#lastExaminedIndex) + 1 - first,
      index + 1 + MAX_ENTRIES - first,
    );
    const versions = upcomingReads(mvcc, this.#decodeRequests(upcomingEntries));
    if (versions.length === 0) return;
    // The entry may turn out not to need an unreadable record.
    const records = await this.#reader.fetch(versions).catch(unlessUnreadable);
    if (!records) return;
    for (const [position, version] of versions.entries()) mvcc.cacheFetched(version, must(records[position]));
  }

  *#decodeRequests(entries: readonly Entry[]): Generator<InternalRaftRequest> {
    let bytes = 0;
    for (const { index, type, data } of entries) {
      if (bytes > MAX_DECODED_BYTES) return;
      this.#lastExaminedIndex = index;
      if (type !== EntryType.Normal || !data || data.length > MAX_ENTRY_BYTES) continue;
      bytes += data.length;
      const request = tryFastDecodeEntry(data);
      if (request) yield request;
    }
  }
}
