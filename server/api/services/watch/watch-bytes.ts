import type { Event, KeyValue } from "../../../lib/proto/gen/kv_pb.js";

/** A list with at least this many events may be sent to many watchers, so its size is computed once and cached. */
const MIN_CACHED_EVENTS = 16;
const cachedBytes = new WeakMap<readonly Event[], number>();

/** Estimates the memory, in bytes, that queued watch events use without `EVENT_OBJECT_BYTES`. */
export function totalEventBytes(events: readonly Event[]): number {
  const cached = events.length < MIN_CACHED_EVENTS ? undefined : cachedBytes.get(events);
  if (cached !== undefined) return cached;
  const bytes = events.reduce((sum, event) => sum + eventBytes(event), 0);
  if (events.length >= MIN_CACHED_EVENTS) cachedBytes.set(events, bytes);
  return bytes;
}

/** Estimates the memory, in bytes, that one queued event uses. */
export function eventBytes({ kv, prevKv }: Event): number {
  return recordBytes(kv) + recordBytes(prevKv) + 64;
}

function recordBytes(kv: KeyValue | undefined): number {
  return kv ? kv.key.length + kv.value.length : 0;
}
