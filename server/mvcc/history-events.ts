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

/** Looks at whether an event is for somebody, between two pauses. */
const CHECKS_PER_SLICE = 20_000;

/** Places in all lists of one revision: hundreds of overlapping ranges may each have all of its events. */
const MAX_LIST_ENTRIES = 2_000_000;

/** The events that one pass has made of a revision, which all its lists share. */
export interface RevisionCopy {
  eventCount: number;
  /** Of their records. */
  bytes: number;
}

const copies = new WeakMap<readonly Event[], RevisionCopy>();

/** What a list's events are a part of, if they were read from history for several lists. */
export function sharedRevisionCopy(events: readonly Event[]): RevisionCopy | undefined {
  return copies.get(events);
}

/** Somebody who reads history. */
export type HistoryReader = Omit<WatchTarget, "minRevision">;

/** Readers that want the same events get the same array: one revision may have hundreds of thousands. */
interface ReaderGroup<Reader> {
  readonly target: HistoryReader;
  readonly range: KeyRange;
  readonly readers: Reader[];
  events: Event[];
}

/** Makes whole revisions of the rows of bucket `key`, whatever pieces these come in, and hands them to many readers. */
export class HistoryEvents<Reader extends HistoryReader> {
  #groups: readonly ReaderGroup<Reader>[];
  readonly #deliver: (reader: Reader, events: readonly Event[], revision: Revision) => void;
  readonly #onDropped: (reader: Reader) => void;
  /** Those for whom the present revision has events. */
  readonly #groupsWithEvents = new Set<ReaderGroup<Reader>>();
  #revision: Revision = 0;
  #copy: RevisionCopy = { eventCount: 0, bytes: 0 };
  #listEntries = 0;

  /** `leaveOut`: a revision is too large for all lists at once. That reader gets nothing from there on, and has to come again. */
  constructor(
    readers: readonly Reader[],
    deliver: (reader: Reader, events: readonly Event[], revision: Revision) => void,
    onDropped: (reader: Reader) => void,
  ) {
    this.#groups = groupReaders(readers);
    this.#deliver = deliver;
    this.#onDropped = onDropped;
  }

  /** The next rows, in order. */
  *addRows(rows: readonly StoreRow[]): Slices<void> {
    let checks = 0;
    for (const [storeKey, record] of rows) {
      const { main, isTombstone } = must(decodeRevision(storeKey, 1), "a row of bucket key is named by its revision");
      if (main !== this.#revision) this.finish();
      this.#revision = main;
      this.#addEvent(record, isTombstone ? main : undefined);
      checks += (1 + this.#groups.length) * keyUnits(record.length);
      if (checks < CHECKS_PER_SLICE) continue;
      checks = 0;
      yield;
    }
  }

  /** The last revision is complete. */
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
    const kv = decodeRecord(record);
    const event: Event =
      deletedAt === undefined ? { $typeName: "mvccpb.Event", type: EventType.PUT, kv } : deleteEvent(kv.key, deletedAt);
    const name = byteString(kv.key);
    const entriesBefore = this.#listEntries;
    for (const group of this.#groups) {
      if (!isWithin(group.range, name) || !passesFilter(group.target, event)) continue;
      group.events.push(event);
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
