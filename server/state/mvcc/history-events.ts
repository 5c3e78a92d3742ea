import { byteString } from "../../lib/base/byte-string.ts";
import { must } from "../../lib/base/assert.ts";
import { Fifo } from "../../lib/base/fifo.ts";
import type { Revision } from "../../lib/base/ids.ts";
import { keyUnits } from "../../lib/base/pace.ts";
import type { Slices } from "../../lib/base/slices.ts";
import type { StoreRow } from "../../storage/backend/store.ts";
import type { Event } from "../../lib/proto/gen/kv_pb.js";
import { putEventOf } from "../../lib/proto/watch-codec.ts";
import { deleteEvent, EVENT_OBJECT_BYTES } from "./events.ts";
import { KeyRangeMap } from "./key-range-map.ts";
import { keyRange } from "./key-range.ts";
import { decodeRecord, recordKey } from "./record-codec.ts";
import { decodeRevision } from "../../storage/backend/revision.ts";
import { MAX_EVENTS_AT_ONCE } from "./watch-hub.ts";
import { hasSameFilters, type WatchTarget } from "./watch-target.ts";
import { Slab } from "../../lib/base/slab.ts";

/** The work between two pauses. Adding an event to a list, or delivering it to a reader, is one unit. */
const WORK_PER_SLICE = 20_000;
/** The units of work for looking up a row's key or for grouping a reader, and again for each KiB of it. */
const LOOKUP_WORK = 16;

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

/**
 * Readers with the same range and filters. They share one array, because a revision may have hundreds of thousands of
 * events.
 */
interface ReaderGroup<Reader> {
  readonly noPut: boolean;
  readonly noDelete: boolean;
  readers: Reader[];
  events: Event[];
  /** The number of the current revision's matching events, and their memory. */
  eventCount: number;
  bytes: number;
  /** Whether those events take too much memory, and are only counted. */
  isOversized: boolean;
}

/** The events of one revision that match a reader, which are too large to hold at once. */
export interface OversizedEvents {
  readonly revision: Revision;
  readonly eventCount: number;
  readonly bytes: number;
}

/** How much memory the events of one revision may take, and who learns of those that exceed it. */
export interface RevisionLimit<Reader> {
  readonly maxBytes: number;
  readonly onOversized: (reader: Reader, events: OversizedEvents) => void;
}

/**
 * Assembles rows of the bucket `key` into complete revisions, however the rows are batched, and delivers the events to
 * many readers. A row costs nothing for a reader that watches other keys, or that starts at a later revision.
 */
export class HistoryEvents<Reader extends WatchTarget> {
  /** The readers whose first revision has not been reached, in the order of that revision. */
  readonly #upcoming = new Fifo<{ readonly reader: Reader; readonly from: Revision }>();
  /** The groups of each range. They differ in their filters. */
  readonly #groups = new KeyRangeMap<ReaderGroup<Reader>[]>();
  readonly #deliver: (reader: Reader, events: readonly Event[], revision: Revision) => void;
  readonly #onDropped: (reader: Reader) => void;
  readonly #limit: RevisionLimit<Reader>;
  /** The groups that match at least one event of the current revision. */
  readonly #groupsWithEvents = new Set<ReaderGroup<Reader>>();
  /**
   * Each slab holds the events that only its group gets, because a group that got a few of them would keep all alive. The
   * slabs last for one batch of rows, because no memory is reserved for them once their events have been sent.
   */
  readonly #slabs = new Map<ReaderGroup<Reader>, Slab>();
  #revision: Revision = 0;
  #copy: RevisionCopy = { eventCount: 0, bytes: 0 };
  #listEntries = 0;
  /** The memory of the current revision's events. */
  #heldBytes = 0;
  #work = 0;

  /**
   * `onDropped` is called for a reader that is dropped because a revision's event lists have grown too large. The
   * reader gets no events from that revision on, and must be served by a later scan of the history.
   */
  constructor(
    readers: readonly Reader[],
    deliver: (reader: Reader, events: readonly Event[], revision: Revision) => void,
    onDropped: (reader: Reader) => void,
    limit: RevisionLimit<Reader> = { maxBytes: Infinity, onOversized: onDropped },
  ) {
    this.#limit = limit;
    const starts = readers.map((reader) => ({ reader, from: reader.minRevision }));
    this.#upcoming.pushAll(starts.toSorted((a, b) => a.from - b.from));
    this.#deliver = deliver;
    this.#onDropped = onDropped;
  }

  /** The revision that is being assembled. All earlier ones have been delivered. */
  get revision(): Revision {
    return this.#revision;
  }

  /** Processes the next rows, which must be in revision order. */
  *addRows(rows: readonly StoreRow[]): Slices<void> {
    for (const [storeKey, record] of rows) {
      const { main, isTombstone } = must(
        decodeRevision(storeKey, 1),
        "a row in the key bucket has a revision as its key",
      );
      if (main !== this.#revision && this.#groupsWithEvents.size > 0) yield* this.finish();
      this.#revision = main;
      for (let next = this.#upcoming.peek(); next && next.from <= main; next = this.#upcoming.peek()) {
        const { reader } = must(this.#upcoming.take());
        this.#addReader(reader);
        if (this.#shouldYield(LOOKUP_WORK * keyUnits(reader.key.length + reader.rangeEnd.length))) yield;
      }
      const matches = this.#addEvent(record, isTombstone ? main : undefined);
      if (this.#shouldYield(LOOKUP_WORK * keyUnits(record.length) + matches)) yield;
    }
    this.#slabs.clear();
  }

  /** Delivers the events of the current revision, which must be complete. */
  *finish(): Slices<void> {
    for (const group of this.#groupsWithEvents) {
      const { events, readers, eventCount, bytes, isOversized } = group;
      clearEvents(group);
      if (this.#groupsWithEvents.size > 1) copies.set(events, this.#copy);
      for (const reader of readers) {
        if (isOversized) this.#limit.onOversized(reader, { revision: this.#revision, eventCount, bytes });
        else this.#deliver(reader, events, this.#revision);
        // A larger list is passed on without a look at its events.
        if (this.#shouldYield(Math.min(eventCount, MAX_EVENTS_AT_ONCE))) yield;
      }
    }
    this.#groupsWithEvents.clear();
    this.#copy = { eventCount: 0, bytes: 0 };
    this.#listEntries = this.#heldBytes = 0;
  }

  #addReader(reader: Reader): void {
    const range = keyRange(reader.key, reader.rangeEnd);
    const groups = this.#groups.get(range) ?? this.#groups.add(range, []);
    const group = groups.find((candidate) => hasSameFilters(candidate, reader));
    const { noPut, noDelete } = reader;
    if (group) group.readers.push(reader);
    else groups.push({ noPut, noDelete, readers: [reader], events: [], eventCount: 0, bytes: 0, isOversized: false });
  }

  /** Adds the record's event to the groups that match it, and returns the number of ranges that contain its key. */
  #addEvent(record: Uint8Array, deletedAt: Revision | undefined): number {
    const matching: ReaderGroup<Reader>[] = [];
    const bytes = record.length + EVENT_OBJECT_BYTES;
    let matches = 0;
    this.#groups.forEachContaining(byteString(recordKey(record)), (groups) => {
      matches++;
      for (const group of groups) {
        if (group.readers.length === 0 || (deletedAt === undefined ? group.noPut : group.noDelete)) continue;
        group.eventCount++;
        group.bytes += bytes;
        if (!group.isOversized) matching.push(group);
      }
    });
    const [first] = matching;
    if (!first) return matches;
    const slab = matching.length === 1 ? this.#slabOf(first) : undefined;
    const event = decodeEvent(record, deletedAt, slab);
    for (const group of matching) {
      group.events.push(event);
      this.#groupsWithEvents.add(group);
    }
    this.#listEntries += matching.length;
    this.#copy.eventCount++;
    this.#copy.bytes += record.length;
    this.#heldBytes += bytes;
    if (this.#listEntries > MAX_LIST_ENTRIES && this.#groupsWithEvents.size > 1) this.#dropHalfOfGroups();
    if (this.#heldBytes > this.#limit.maxBytes) this.#reduceTo(this.#limit.maxBytes / 2);
    return matches;
  }

  /** Lets go of the events of each group that alone exceeds `maxBytes`, and drops groups until the rest fit. */
  #reduceTo(maxBytes: number): void {
    for (const group of this.#groupsWithEvents) {
      if (group.bytes <= maxBytes) continue;
      this.#listEntries -= group.events.length;
      [group.events, group.isOversized] = [[], true];
    }
    const heldBytes = (): number =>
      this.#groupsWithEvents.values().reduce((sum, { bytes, isOversized }) => sum + (isOversized ? 0 : bytes), 0);
    while (heldBytes() > maxBytes) this.#dropHalfOfGroups();
    this.#heldBytes = heldBytes();
    this.#copy = { eventCount: 0, bytes: this.#heldBytes };
  }

  #slabOf(group: ReaderGroup<Reader>): Slab {
    let slab = this.#slabs.get(group);
    if (!slab) this.#slabs.set(group, (slab = new Slab(0)));
    return slab;
  }

  #dropHalfOfGroups(): void {
    for (const group of [...this.#groupsWithEvents].slice(this.#groupsWithEvents.size >> 1)) {
      const { events, readers } = group;
      this.#groupsWithEvents.delete(group);
      this.#listEntries -= events.length;
      group.readers = [];
      clearEvents(group);
      for (const reader of readers) this.#onDropped(reader);
    }
  }

  #shouldYield(work: number): boolean {
    this.#work += work;
    if (this.#work < WORK_PER_SLICE) return false;
    this.#work = 0;
    return true;
  }
}

function clearEvents<Reader>(group: ReaderGroup<Reader>): void {
  group.events = [];
  group.eventCount = group.bytes = 0;
  group.isOversized = false;
}

/** Returns the event of a record. `deletedAt` is the revision of a tombstone. */
export function decodeEvent(record: Uint8Array, deletedAt: Revision | undefined, slab?: Slab): Event {
  return deletedAt === undefined ? putEventOf(record, decodeRecord, slab) : deleteEvent(recordKey(record), deletedAt);
}
