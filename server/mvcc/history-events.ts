import { byteString } from "../base/byte-string.ts";
import { must } from "../base/assert.ts";
import type { Revision } from "../base/ids.ts";
import { keyUnits } from "../base/pace.ts";
import type { Slices } from "../base/slices.ts";
import { LargeMap } from "../base/large-map.ts";
import type { StoreRow } from "../backend/store.ts";
import { Event_EventType as EventType, type Event } from "../proto/gen/kv_pb.js";
import { deleteEvent } from "./events.ts";
import { isWithin, keyRange, type KeyRange } from "./key-range.ts";
import { decodeRecord } from "./record-codec.ts";
import { decodeRevision } from "../backend/revision.ts";
import { passesFilter, type WatchTarget } from "./watch-target.ts";

/**
 * The number of times that an event is matched against a group of readers between two pauses. A large record counts
 * several times.
 */
const CHECKS_PER_SLICE = 20_000;

/**
 * The limit on the total length of one revision's event lists, of which each group of readers has one. Hundreds of
 * overlapping ranges may each match all events of the revision.
 */
const MAX_LIST_ENTRIES = 2_000_000;

/**
 * The size of one decoded copy of a revision's events. Each scan of the history decodes the events once, and all event
 * lists that the scan builds for that revision share them.
 */
export interface RevisionCopy {
  eventCount: number;
  /** The total size of the events' records. */
  bytes: number;
}

const copies = new WeakMap<readonly Event[], RevisionCopy>();

/**
 * Returns the decoded copy whose events this list shares with other lists. Returns undefined if the list was not read
 * from history, or was the only list for its revision.
 */
export function sharedRevisionCopy(events: readonly Event[]): RevisionCopy | undefined {
  return copies.get(events);
}

/** A watcher that reads events from history. */
export type HistoryReader = Omit<WatchTarget, "minRevision">;

/**
 * Readers with the same range and filters. They share one array, because a revision may have hundreds of thousands of
 * events.
 */
interface ReaderGroup<Reader> {
  readonly target: HistoryReader;
  readonly range: KeyRange;
  readonly readers: Reader[];
  events: Event[];
}

/**
 * Assembles rows of the bucket `key` into complete revisions, however the rows are batched, and delivers the events to
 * many readers.
 */
export class HistoryEvents<Reader extends HistoryReader> {
  #groups: readonly ReaderGroup<Reader>[];
  readonly #deliver: (reader: Reader, events: readonly Event[], revision: Revision) => void;
  readonly #onDropped: (reader: Reader) => void;
  /** The groups that match at least one event of the current revision. */
  readonly #groupsWithEvents = new Set<ReaderGroup<Reader>>();
  #revision: Revision = 0;
  #copy: RevisionCopy = { eventCount: 0, bytes: 0 };
  #listEntries = 0;

  /**
   * `onDropped` is called for a reader that is dropped because a revision's event lists have grown too large. The
   * reader gets no events from that revision on, and must be served by a later scan of the history.
   */
  constructor(
    readers: readonly Reader[],
    deliver: (reader: Reader, events: readonly Event[], revision: Revision) => void,
    onDropped: (reader: Reader) => void,
  ) {
    this.#groups = groupReaders(readers);
    this.#deliver = deliver;
    this.#onDropped = onDropped;
  }

  /** Processes the next rows, which must be in revision order. */
  *addRows(rows: readonly StoreRow[]): Slices<void> {
    let checks = 0;
    for (const [storeKey, record] of rows) {
      const { main, isTombstone } = must(
        decodeRevision(storeKey, 1),
        "a row in the key bucket has a revision as its key",
      );
      if (main !== this.#revision) this.finish();
      this.#revision = main;
      this.#addEvent(record, isTombstone ? main : undefined);
      checks += (1 + this.#groups.length) * keyUnits(record.length);
      if (checks < CHECKS_PER_SLICE) continue;
      checks = 0;
      yield;
    }
  }

  /** Delivers the events of the current revision, which must be complete. */
  finish(): void {
    for (const group of this.#groupsWithEvents) {
      const { events, readers } = group;
      group.events = [];
      if (this.#groupsWithEvents.size > 1) copies.set(events, this.#copy);
      for (const reader of readers) this.#deliver(reader, events, this.#revision);
    }
    this.#groupsWithEvents.clear();
    this.#copy = { eventCount: 0, bytes: 0 };
    this.#listEntries = 0;
  }

  #addEvent(record: Uint8Array, deletedAt: Revision | undefined): void {
    const event = decodeEvent(record, deletedAt);
    const name = byteString(must(event.kv).key);
    let keptEvent: Event | undefined;
    const entriesBefore = this.#listEntries;
    for (const group of this.#groups) {
      if (!isWithin(group.range, name) || !passesFilter(group.target, event)) continue;
      // A record from a value file is a view of the scan's whole read, which a queued event must not keep in memory.
      keptEvent ??=
        deletedAt === undefined && record.length < record.buffer.byteLength
          ? decodeEvent(new Uint8Array(record), deletedAt)
          : event;
      group.events.push(keptEvent);
      this.#groupsWithEvents.add(group);
      this.#listEntries++;
    }
    if (this.#listEntries === entriesBefore) return;
    this.#copy.eventCount++;
    this.#copy.bytes += record.length;
    if (this.#listEntries > MAX_LIST_ENTRIES && this.#groupsWithEvents.size > 1) this.#dropHalfOfGroups();
  }

  #dropHalfOfGroups(): void {
    for (const group of [...this.#groupsWithEvents].slice(this.#groupsWithEvents.size >> 1)) {
      this.#groupsWithEvents.delete(group);
      this.#groups = this.#groups.filter((other) => other !== group);
      this.#listEntries -= group.events.length;
      for (const reader of group.readers) this.#onDropped(reader);
    }
  }
}

function groupReaders<Reader extends HistoryReader>(readers: readonly Reader[]): readonly ReaderGroup<Reader>[] {
  const groups = new LargeMap<ReaderGroup<Reader>>();
  for (const reader of readers) {
    const { key, rangeEnd, noPut, noDelete } = reader;
    const name = `${String(key.length)} ${byteString(key)}${byteString(rangeEnd)} ${String(noPut)} ${String(noDelete)}`;
    const existingGroup = groups.get(name);
    if (existingGroup) existingGroup.readers.push(reader);
    else groups.set(name, { target: reader, range: keyRange(key, rangeEnd), readers: [reader], events: [] });
  }
  return [...groups.values()];
}

function decodeEvent(record: Uint8Array, deletedAt: Revision | undefined): Event {
  const kv = decodeRecord(record);
  return deletedAt === undefined
    ? { $typeName: "mvccpb.Event", type: EventType.PUT, kv }
    : deleteEvent(kv.key, deletedAt);
}
