import { must } from "../../base/assert.ts";
import { copyIfView } from "../../base/slab.ts";
import { fetchInBatches, type Fetching } from "../../mvcc/fetching.ts";
import { RECORD_OVERHEAD_BYTES, type KeyVersion } from "../../mvcc/key-version.ts";
import type { Mvcc } from "../../mvcc/mvcc.ts";
import { decodeRecord } from "../../mvcc/record-codec.ts";
import type { Event, KeyValue } from "../../proto/gen/kv_pb.js";
import type { Node } from "../../node/node.ts";
import { eventBytes } from "./watch-bytes.ts";

/** The number of events that get their previous values in one time slice. */
const SLICE_EVENTS = 512;
/**
 * Previous values are fetched for a group of consecutive revisions at a time. No further revision is added to a group
 * once it has reached this size.
 */
const GROUP_BYTES = 2 * 1024 * 1024;

/** The events with their previous values, or the number of bytes that could not be reserved for them. */
type PreviousValuesResult = readonly Event[] | number;

/**
 * Returns the next group of events, starting at `events[from]`, with `prev_kv` added. A group always consists of whole
 * revisions. `prev_kv` is the key's value at the revision before the event. It stays absent if the event created the
 * key or that revision is compacted.
 *
 * `tryReserve` is called to reserve memory for the result. If it returns false, no values are read and the required
 * size is returned instead. A small group whose values are all in memory is returned synchronously.
 */
export function withPreviousValues(
  node: Node,
  events: readonly Event[],
  tryReserve: (bytes: number) => boolean,
  from = 0,
): PreviousValuesResult | Promise<PreviousValuesResult> {
  return node.read(addPreviousValues(node.machine.mvcc, events, tryReserve, from));
}

function* addPreviousValues(
  mvcc: Mvcc,
  events: readonly Event[],
  tryReserve: (bytes: number) => boolean,
  from: number,
): Fetching<PreviousValuesResult> {
  const previousVersions: (KeyVersion | undefined)[] = [];
  let bytes = 0;
  for (let index = from; index < events.length; index++) {
    const event = must(events[index]);
    const isFull = bytes >= GROUP_BYTES || previousVersions.length >= SLICE_EVENTS;
    if (isFull && event.kv?.modRevision !== events[index - 1]?.kv?.modRevision) break;
    const version = previousVersion(mvcc, event);
    bytes += eventBytes(event) + (version ? version.rowBytes + RECORD_OVERHEAD_BYTES : 0);
    if (previousVersions.push(version) % SLICE_EVENTS === 0) yield;
  }
  if (!tryReserve(bytes)) return bytes;
  const completed: Event[] = [];
  while (completed.length < previousVersions.length) {
    if (completed.length > 0) yield;
    const slice = previousVersions.slice(completed.length, completed.length + SLICE_EVENTS);
    const found = (yield* fetchKeyValues(mvcc, slice)).values();
    for (const version of slice) {
      const event = must(events[from + completed.length]);
      // Events are shared with other watchers, so the value is set on a copy.
      completed.push(version ? { ...event, prevKv: must(found.next().value) } : event);
    }
  }
  return completed;
}

function previousVersion(mvcc: Mvcc, { kv }: Event): KeyVersion | undefined {
  if (!kv || (kv.version === 1n && kv.createRevision === kv.modRevision)) return undefined;
  return mvcc.revisionAt(kv.key, Number(kv.modRevision) - 1);
}

function* fetchKeyValues(mvcc: Mvcc, versions: readonly (KeyVersion | undefined)[]): Fetching<readonly KeyValue[]> {
  const existing = versions.filter((version) => version !== undefined);
  const found: KeyValue[] = [];
  // Copy the records out of the cache's slabs (large shared buffers). A client that does not read can keep the records
  // alive for a long time, and its memory budget counts only the records, not whole slabs.
  for (const batch of fetchInBatches(mvcc, existing))
    for (const record of yield* batch) found.push(decodeRecord(copyIfView(record)));
  return found;
}
