import type { Event, KeyValue } from "../../proto/gen/kv_pb.js";

/** What the objects of an event take besides. `bytesIn` leaves it out, since watchers share them unless they read history. */
export const EVENT_OBJECT_BYTES = 300;

/** Lists that are so long may go to many watchers, and are added up once. */
const REMEMBERED_FROM = 16;
const knownBytes = new WeakMap<readonly Event[], number>();

/** Estimates the memory, in bytes, that queued watch events use. */
export function bytesIn(events: readonly Event[]): number {
  const known = events.length < REMEMBERED_FROM ? undefined : knownBytes.get(events);
  if (known !== undefined) return known;
  const bytes = events.reduce((sum, event) => sum + eventBytes(event), 0);
  if (events.length >= REMEMBERED_FROM) knownBytes.set(events, bytes);
  return bytes;
}

/** The same for one event. */
export function eventBytes({ kv, prevKv }: Event): number {
  return recordBytes(kv) + recordBytes(prevKv) + 64;
}

function recordBytes(kv: KeyValue | undefined): number {
  return kv ? kv.key.length + kv.value.length : 0;
}
