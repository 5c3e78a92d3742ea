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
const LOOKS_PER_SLICE = 20_000;

/** Places in all lists of one revision: hundreds of overlapping ranges may each have all of its events. */
const MAX_LISTED = 2_000_000;

/** The events that one pass has made of a revision, which all its lists share. */
export interface RevisionCopy {
  eventCount: number;
  /** Of their records. */
  bytes: number;
}

const copies = new WeakMap<readonly Event[], RevisionCopy>();

/** What a list's events are a part of, if they were read from history for several lists. */
export function copyBehind(events: readonly Event[]): RevisionCopy | undefined {
  return copies.get(events);
}

/** Somebody who reads history. */
export type HistoryReader = Omit<WatchTarget, "minRevision">;

/** Readers that want the same events get the same array: one revision may have hundreds of thousands. */
interface Share<Reader> {
  readonly target: HistoryReader;
  readonly range: KeyRange;
  readonly readers: Reader[];
  events: Event[];
}

/** Makes whole revisions of the rows of bucket `key`, whatever pieces these come in, and hands them to many readers. */
export class HistoryEvents<Reader extends HistoryReader> {
  #shares: readonly Share<Reader>[];
  readonly #deliver: (reader: Reader, events: readonly Event[], revision: Revision) => void;
  readonly #leaveOut: (reader: Reader) => void;
  /** Those for whom the present revision has events. */
  readonly #concerned = new Set<Share<Reader>>();
  #revision: Revision = 0;
  #copy: RevisionCopy = { eventCount: 0, bytes: 0 };
  #listed = 0;

  /** `leaveOut`: a revision is too large for all lists at once. That reader gets nothing from there on, and has to come again. */
  constructor(
    readers: readonly Reader[],
    deliver: (reader: Reader, events: readonly Event[], revision: Revision) => void,
    leaveOut: (reader: Reader) => void,
  ) {
    this.#shares = sharesOf(readers);
    this.#deliver = deliver;
    this.#leaveOut = leaveOut;
  }

  /** The next rows, in order. */
  *take(rows: readonly StoreRow[]): Slices<void> {
    let looks = 0;
    for (const [storeKey, record] of rows) {
      const { main, isTombstone } = must(decodeRevision(storeKey, 1), "a row of bucket key is named by its revision");
      if (main !== this.#revision) this.finish();
      this.#revision = main;
      this.#offer(record, isTombstone ? main : undefined);
      looks += (1 + this.#shares.length) * keyUnits(record.length);
      if (looks < LOOKS_PER_SLICE) continue;
      looks = 0;
      yield;
    }
  }

  /** The last revision is complete. */
  finish(): void {
    for (const share of this.#concerned) {
      const { events, readers } = share;
      share.events = [];
      if (this.#concerned.size > 1) copies.set(events, this.#copy);
      for (const reader of readers) this.#deliver(reader, events, this.#revision);
    }
    this.#concerned.clear();
    this.#copy = { eventCount: 0, bytes: 0 };
    this.#listed = 0;
  }

  #offer(record: Uint8Array, deletedAt: Revision | undefined): void {
    const kv = decodeRecord(record);
    const event: Event =
      deletedAt === undefined ? { $typeName: "mvccpb.Event", type: EventType.PUT, kv } : deleteEvent(kv.key, deletedAt);
    const name = byteString(kv.key);
    const before = this.#listed;
    for (const share of this.#shares) {
      if (!isWithin(share.range, name) || !passesFilter(share.target, event)) continue;
      share.events.push(event);
      this.#concerned.add(share);
      this.#listed++;
    }
    if (this.#listed === before) return;
    this.#copy.eventCount++;
    this.#copy.bytes += record.length;
    if (this.#listed > MAX_LISTED && this.#concerned.size > 1) this.#halve();
  }

  #halve(): void {
    for (const share of [...this.#concerned].slice(this.#concerned.size >> 1)) {
      this.#concerned.delete(share);
      this.#shares = this.#shares.filter((other) => other !== share);
      this.#listed -= share.events.length;
      for (const reader of share.readers) this.#leaveOut(reader);
    }
  }
}

function sharesOf<Reader extends HistoryReader>(readers: readonly Reader[]): readonly Share<Reader>[] {
  const shares = new LargeMap<Share<Reader>>();
  for (const reader of readers) {
    const { key, rangeEnd, noPut, noDelete } = reader;
    const name = `${String(key.length)} ${byteString(key)}${byteString(rangeEnd)} ${String(noPut)} ${String(noDelete)}`;
    const known = shares.get(name);
    if (known) known.readers.push(reader);
    else shares.set(name, { target: reader, range: keyRange(key, rangeEnd), readers: [reader], events: [] });
  }
  return [...shares.values()];
}
