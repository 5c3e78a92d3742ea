import { firstRows } from "../../../storage/backend/read-ahead.ts";
import { decodeRevision, recordRange } from "../../../storage/backend/revision.ts";
import { retryAbortedScan } from "../../../storage/backend/scan-aborted-error.ts";
import type { StoreRow } from "../../../storage/backend/store.ts";
import { must } from "../../../lib/base/assert.ts";
import { byteString } from "../../../lib/base/byte-string.ts";
import { DomainError } from "../../../lib/base/domain-error.ts";
import type { Revision } from "../../../lib/base/ids.ts";
import type { Pins } from "../../../lib/base/pins.ts";
import type { Replica } from "../../data-dir/replica.ts";
import { decodeEvent, type OversizedEvents } from "../../../state/mvcc/history-events.ts";
import { isWithin, keyRange, type KeyRange } from "../../../state/mvcc/key-range.ts";
import { recordKey } from "../../../state/mvcc/record-codec.ts";
import { MAX_EVENTS_AT_ONCE } from "../../../state/mvcc/watch-hub.ts";
import { passesFilter, type WatchTarget } from "../../../state/mvcc/watch-target.ts";
import type { Clock } from "../../../lib/ports/clock.ts";
import { failAsDamaged } from "../../../lib/ports/damage-error.ts";
import type { Event } from "../../../lib/proto/gen/kv_pb.js";
import type { WorkQueue } from "../../../lib/scheduling/work-queue.ts";
import type { StoreFlusher } from "./store-flusher.ts";
import { keyAfter, type StoreRange } from "../../../storage/backend/buckets.ts";

/** The bytes that one scan reads. The record that reaches this size is the last. */
const SCAN_BYTES = 512 * 1024;
/** The most memory of one part, with records of etcd's default size. */
export const PART_BYTES = 2 * 1024 * 1024;
/** A compaction stops waiting for a client that pauses this long between two parts. */
const MAX_PAUSE_MS = 2000;
/** A compaction waits at most this long for a client to read one revision. */
const MAX_READING_MS = 5 * 60 * 1000;

export interface StoredRevisionSources {
  readonly replica: Replica;
  readonly flusher: StoreFlusher;
  readonly pins: Pins;
  readonly workQueue: WorkQueue;
  readonly clock: Clock;
}

/** One watcher's events of a revision that is too large to hold. The watcher reads them from the store, in parts. */
export class StoredRevision {
  /** The memory of all the events. */
  readonly bytes: number;
  readonly #sources: StoredRevisionSources;
  readonly #machine: Replica["machine"];
  readonly #revision: Revision;
  readonly #target: WatchTarget;
  readonly #keys: KeyRange;
  readonly #startMs: number;
  #lastReadMs: number;
  #unreadRows: StoreRange;
  #unreadCount: number;

  constructor(sources: StoredRevisionSources, target: WatchTarget, { revision, eventCount, bytes }: OversizedEvents) {
    this.#sources = sources;
    this.#machine = sources.replica.machine;
    this.#revision = revision;
    this.#target = target;
    this.#keys = keyRange(target.key, target.rangeEnd);
    this.#startMs = this.#lastReadMs = sources.clock.monotonicMs();
    this.#unreadRows = recordRange(revision, revision);
    this.#unreadCount = eventCount;
    this.bytes = bytes;
  }

  get isDone(): boolean {
    return this.#unreadCount === 0;
  }

  /** Whether the client takes the parts so fast that a compaction should wait for it. */
  get isBeingRead(): boolean {
    const nowMs = this.#sources.clock.monotonicMs();
    return nowMs < Math.min(this.#lastReadMs + MAX_PAUSE_MS, this.#startMs + MAX_READING_MS);
  }

  /** Returns the next events, and at least one. Rejects with "compacted", "damaged" or "stopped". */
  async nextPart(): Promise<Event[]> {
    const { flusher, workQueue, clock } = this.#sources;
    if (flusher.flushedRevision < this.#revision) await flusher.flushForRequest();
    for (;;) {
      await workQueue.next();
      const rows = await retryAbortedScan(() => this.#scan()).catch(failAsDamaged);
      // A compaction at this very revision drops a put whose key the revision also deletes.
      if (rows.length === 0) throw new DomainError("compacted");
      this.#unreadRows = { ...this.#unreadRows, from: keyAfter(must(rows.at(-1))[0]) };
      this.#lastReadMs = clock.monotonicMs();
      const events = this.#eventsOf(rows);
      this.#unreadCount -= events.length;
      if (events.length > 0) return events;
    }
  }

  /** Each part has a scan of its own, because an open scan would keep all later changes of the store in memory. */
  async #scan(): Promise<readonly StoreRow[]> {
    const { replica, flusher, pins } = this.#sources;
    const { cleanedRevision, compactRevision } = replica.machine.mvcc;
    if (flusher.isStopped) throw new DomainError("stopped");
    if (this.#revision < (replica.machine === this.#machine ? cleanedRevision : compactRevision))
      throw new DomainError("compacted");
    return firstRows(replica.store, this.#unreadRows, SCAN_BYTES, MAX_EVENTS_AT_ONCE).finally(pins.pin());
  }

  #eventsOf(rows: readonly StoreRow[]): Event[] {
    return rows
      .filter(([, record]) => isWithin(this.#keys, byteString(recordKey(record))))
      .map(([key, record]) =>
        decodeEvent(record, must(decodeRevision(key, 1)).isTombstone ? this.#revision : undefined),
      )
      .filter((event) => passesFilter(this.#target, event));
  }
}
