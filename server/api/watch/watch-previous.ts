import { create } from "@bufbuild/protobuf";
import { must } from "../../base/assert.ts";
import { detached } from "../../base/slab.ts";
import { recordsOf, type Fetching } from "../../mvcc/fetching.ts";
import { recordBytes, type KeyVersion } from "../../mvcc/key-version.ts";
import type { Mvcc } from "../../mvcc/mvcc.ts";
import { decodeRecord } from "../../mvcc/record-codec.ts";
import { EventSchema, type Event, type KeyValue } from "../../proto/gen/kv_pb.js";
import type { Node } from "../../node/node.ts";
import { bytesIn } from "./watch-bytes.ts";

/** Events that are completed between two pauses. */
const SLICE_EVENTS = 512;

/** Events with their previous values, or the bytes for which there was no room. */
type Completed = readonly Event[] | number;

/**
 * Adds `prev_kv` to watch events: each key's value at the revision before its event. It stays absent if the event
 * created the key or that revision is compacted. Returns synchronously if all values are in memory. If `takeRoom`
 * refuses the size of the result, nothing is read and that size is returned.
 */
export function withPreviousValues(
  node: Node,
  events: readonly Event[],
  takeRoom: (bytes: number) => boolean,
): Completed | Promise<Completed> {
  return node.read(withPrevious(node.machine.mvcc, events, takeRoom));
}

function* withPrevious(
  mvcc: Mvcc,
  events: readonly Event[],
  takeRoom: (bytes: number) => boolean,
): Fetching<Completed> {
  const slices: Slice[] = [];
  let bytes = 0;
  for (let from = 0; from < events.length; from += SLICE_EVENTS) {
    if (from > 0) yield;
    const slice = sliceOf(mvcc, events.slice(from, from + SLICE_EVENTS));
    bytes += bytesIn(slice.events) + recordBytes(slice.known);
    slices.push(slice);
  }
  if (!takeRoom(bytes)) return bytes;
  const completed: Event[] = [];
  for (const slice of slices) {
    if (completed.length > 0) yield;
    for (const event of yield* sliceWithPrevious(mvcc, slice)) completed.push(event);
  }
  return completed;
}

/** Events, and where their previous values are. */
interface Slice {
  readonly events: readonly Event[];
  readonly previous: readonly (KeyVersion | undefined)[];
  readonly known: readonly KeyVersion[];
}

function sliceOf(mvcc: Mvcc, events: readonly Event[]): Slice {
  const previous = events.map(({ kv }) => {
    if (!kv || (kv.version === 1n && kv.createRevision === kv.modRevision)) return undefined;
    return mvcc.revisionAt(kv.key, Number(kv.modRevision) - 1);
  });
  return { events, previous, known: previous.filter((version) => version !== undefined) };
}

function* sliceWithPrevious(mvcc: Mvcc, { events, previous, known }: Slice): Fetching<readonly Event[]> {
  const found = (yield* recordsOf(mvcc, known)).values();
  // A client that does not read holds these for long, and is counted for them alone, not for the slabs of cached records.
  const next = (): KeyValue => decodeRecord(detached(must(found.next().value)));
  // Events are shared with other watchers: the copy gets the value.
  return events.map((event, at) => (previous[at] ? eventWith(event, next()) : event));
}

function eventWith(event: Event, prevKv: KeyValue): Event {
  const copy = create(EventSchema, { type: event.type });
  if (event.kv) copy.kv = event.kv;
  copy.prevKv = prevKv;
  return copy;
}
