import { toBinary } from "@bufbuild/protobuf";
import type { Slab } from "../base/slab.ts";
import { Event_EventType as EventType, type Event, type KeyValue } from "./gen/kv_pb.js";
import { WatchResponseSchema, type ResponseHeader, type WatchResponse } from "./gen/rpc_pb.js";
import { encodeHeader } from "./header-codec.ts";
import type { SharedEncoding } from "./shared-encoding.ts";
import { bytesFieldSize, enumFieldSize, lengthDelimitedSize, numberFieldSize, WireWriter } from "./wire.ts";

const TAG = {
  header: 0x0a,
  watchId: 0x10,
  created: 0x18,
  canceled: 0x20,
  compactRevision: 0x28,
  fragment: 0x38,
  events: 0x5a,
} as const;
const EVENT_TAG = { type: 0x08, kv: 0x12, prevKv: 0x1a } as const;
const KV_TAG = { key: 0x0a, createRevision: 0x10, modRevision: 0x18, version: 0x20, value: 0x2a, lease: 0x30 } as const;

/**
 * The property under which a header, event or event list caches its encoding, because the same object is often sent to
 * thousands of watchers. The bytes are stored on the object itself, which is not modified once it has been encoded. A
 * WeakMap would be slower than encoding again.
 */
const CACHED_ENCODING = Symbol("cached encoding");

/**
 * The maximum encoded size of an event list that is cached. While the list is queued, its cached bytes do not count
 * toward any client's memory limit.
 */
const MAX_CACHED_LIST_BYTES = 64 * 1024;

/** The property that marks an event whose encoding a message has used, so that its allocation is reported once. */
const IS_SENT = Symbol("is sent");

type EventList = readonly Event[] & { [CACHED_ENCODING]?: Uint8Array };
type CachedEvent = Event & { [CACHED_ENCODING]?: Uint8Array; [IS_SENT]?: boolean };

/** Encodes an etcdserverpb.WatchResponse to the same bytes as the generated codec. */
export function encodeWatchResponse(response: WatchResponse): Uint8Array {
  const { header, cancelReason, events } = response;
  if (!header || cancelReason !== "") return toBinary(WatchResponseSchema, response);
  return writeEventList(beginResponse(response, header, eventListSize(events)), events).buffer;
}

/** Returns the length of a response's encoding without building it. */
export function watchResponseSize(response: WatchResponse): number {
  const otherBytes = encodeWatchResponse({ ...response, events: [] }).length;
  return response.events.reduce((sum, event) => sum + lengthDelimitedSize(eventSize(event)), otherBytes);
}

/**
 * Encodes a response so that responses with the same events share their bytes. Returns undefined if the response is not
 * suitable for sharing.
 */
export function encodeWithSharedEvents(response: WatchResponse): SharedEncoding | undefined {
  const { header, cancelReason } = response;
  const events: EventList = response.events;
  if (!header || cancelReason !== "" || events.length === 0) return undefined;
  const cached = events[CACHED_ENCODING];
  // Each watcher has its own list of events with previous values, so only the events themselves can be shared.
  if (!cached && (events.length === 1 || hasPreviousValues(events)))
    return shareEachEvent(beginResponse(response, header, 0).buffer, events);
  const list = cached ?? encodeAndCacheList(events);
  if (!list) return undefined;
  const own = beginResponse(response, header, 0).buffer;
  const length = own.length + list.length;
  return { own, shared: [list], length, allocatedBytes: cached ? own.length : length };
}

function shareEachEvent(own: Uint8Array, events: readonly CachedEvent[]): SharedEncoding {
  let length = own.length;
  let allocatedBytes = own.length;
  const shared = events.map((event) => {
    const bytes = cachedEventField(event);
    length += bytes.length;
    if (event[IS_SENT] !== true) allocatedBytes += bytes.length;
    event[IS_SENT] = true;
    return bytes;
  });
  return { own, shared, length, allocatedBytes };
}

function hasPreviousValues(events: readonly Event[]): boolean {
  return events.some(({ prevKv }) => prevKv !== undefined);
}

function encodeAndCacheList(events: EventList): Uint8Array | undefined {
  const size = eventListSize(events);
  if (size > MAX_CACHED_LIST_BYTES) return undefined;
  return (events[CACHED_ENCODING] = writeEventList(new WireWriter(new Uint8Array(size)), events).buffer);
}

/**
 * Returns the encoded event of a put. `record` is an encoded mvccpb.KeyValue, which is copied into the encoding as it is.
 * `decode` turns that copy into the `kv` field. The event therefore holds its value once, and does not keep the buffer of
 * `record` alive. Pass a slab only for events that are sent together.
 */
export function putEventOf(record: Uint8Array, decode: (record: Uint8Array) => KeyValue, slab?: Slab): Event {
  const writer = beginEventField(lengthDelimitedSize(record.length), slab);
  writer.byte(EVENT_TAG.kv);
  writer.bytes(record);
  const { buffer } = writer;
  const kv = decode(buffer.subarray(buffer.length - record.length));
  const event: CachedEvent = { $typeName: "mvccpb.Event", type: EventType.PUT, kv, [CACHED_ENCODING]: buffer };
  return event;
}

/**
 * Returns an encoded copy of an event with `prev_kv` added. `previousRecord` is an encoded mvccpb.KeyValue, which is
 * copied into the encoding as it is. `decode` turns that copy into the `prevKv` field, whose key and value are views of
 * it. The result therefore holds the previous value once, and does not keep the buffer of `previousRecord` alive.
 * It takes no slab, because a stalled watcher that shares one event would keep the whole slab alive.
 */
export function withPreviousRecord(
  event: CachedEvent,
  previousRecord: Uint8Array,
  decode: (record: Uint8Array) => KeyValue,
): Event {
  const size = eventSize(event) + lengthDelimitedSize(previousRecord.length);
  const writer = beginEventField(size);
  writeEvent(writer, event);
  writer.byte(EVENT_TAG.prevKv);
  writer.bytes(previousRecord);
  const { buffer } = writer;
  const completed: CachedEvent = {
    $typeName: "mvccpb.Event",
    type: event.type,
    kv: event.kv,
    prevKv: decode(buffer.subarray(buffer.length - previousRecord.length)),
    [CACHED_ENCODING]: buffer,
  };
  return completed;
}

/** Writes all fields except the events, into a new buffer that has `eventBytes` of space left for the events. */
function beginResponse(response: WatchResponse, header: ResponseHeader, eventBytes: number): WireWriter {
  const { watchId, created, canceled, compactRevision, fragment } = response;
  const headerBytes = cachedHeaderBytes(header);
  const flags = (created ? 2 : 0) + (canceled ? 2 : 0) + (fragment ? 2 : 0);
  const size =
    lengthDelimitedSize(headerBytes.length) + numberFieldSize(watchId) + numberFieldSize(compactRevision) + flags;
  const writer = new WireWriter(new Uint8Array(size + eventBytes));
  writer.byte(TAG.header);
  writer.bytes(headerBytes);
  writer.numberField(TAG.watchId, watchId);
  writer.flagField(TAG.created, created);
  writer.flagField(TAG.canceled, canceled);
  writer.numberField(TAG.compactRevision, compactRevision);
  writer.flagField(TAG.fragment, fragment);
  return writer;
}

function eventListSize(events: readonly Event[]): number {
  let size = 0;
  for (const event of events) size += cachedEventField(event).length;
  return size;
}

function writeEventList(writer: WireWriter, events: readonly Event[]): WireWriter {
  for (const event of events) writer.raw(cachedEventField(event));
  return writer;
}

function cachedHeaderBytes(header: ResponseHeader & { [CACHED_ENCODING]?: Uint8Array }): Uint8Array {
  return (header[CACHED_ENCODING] ??= encodeHeader(header));
}

/**
 * Encodes events as the events field of a watch response, which is also a valid message on its own. Events with
 * previous values are already encoded, so they become one part each. Other events become one part together.
 */
export function encodeEvents(events: readonly Event[]): readonly Uint8Array[] {
  if (hasPreviousValues(events)) return events.map(cachedEventField);
  const sizes = events.map(eventSize);
  const writer = new WireWriter(new Uint8Array(sizes.reduce((sum, size) => sum + lengthDelimitedSize(size), 0)));
  for (const [index, event] of events.entries()) {
    writer.byte(TAG.events);
    writer.varint(sizes[index] ?? 0);
    writeEvent(writer, event);
  }
  return [writer.buffer];
}

/** Returns the encoded size of an mvccpb.Event, without tag or length. */
export function eventSize({ type, kv, prevKv, [CACHED_ENCODING]: field }: CachedEvent): number {
  if (field) return field.length - bodyOffset(field);
  const changed = kv ? lengthDelimitedSize(keyValueSize(kv)) : 0;
  const previous = prevKv ? lengthDelimitedSize(keyValueSize(prevKv)) : 0;
  return enumFieldSize(type) + changed + previous;
}

/** Returns an event's encoding as an element of a response's events field, with its tag and length. */
function cachedEventField(event: CachedEvent): Uint8Array {
  return (event[CACHED_ENCODING] ??= encodeEventField(event));
}

function encodeEventField(event: Event): Uint8Array {
  const writer = beginEventField(eventSize(event));
  writeEvent(writer, event);
  return writer.buffer;
}

/** Returns the position after the tag and the length of an encoded event. */
function bodyOffset(field: Uint8Array): number {
  let position = 1;
  while ((field[position] as number) >= 0x80) position++;
  return position + 1;
}

function beginEventField(size: number, slab?: Slab): WireWriter {
  const length = lengthDelimitedSize(size);
  const writer = new WireWriter(slab?.take(length) ?? new Uint8Array(length));
  writer.byte(TAG.events);
  writer.varint(size);
  return writer;
}

function writeEvent(writer: WireWriter, { type, kv, prevKv, [CACHED_ENCODING]: field }: CachedEvent): void {
  if (field) return writer.raw(field.subarray(bodyOffset(field)));
  writer.enumField(EVENT_TAG.type, type);
  if (kv) writeKeyValue(writer, EVENT_TAG.kv, kv);
  if (prevKv) writeKeyValue(writer, EVENT_TAG.prevKv, prevKv);
}

function keyValueSize({ key, createRevision, modRevision, version, value, lease }: KeyValue): number {
  const numbers =
    numberFieldSize(createRevision) + numberFieldSize(modRevision) + numberFieldSize(version) + numberFieldSize(lease);
  return bytesFieldSize(key) + numbers + bytesFieldSize(value);
}

function writeKeyValue(writer: WireWriter, tag: number, kv: KeyValue): void {
  writer.byte(tag);
  writer.varint(keyValueSize(kv));
  writer.bytesField(KV_TAG.key, kv.key);
  writer.numberField(KV_TAG.createRevision, kv.createRevision);
  writer.numberField(KV_TAG.modRevision, kv.modRevision);
  writer.numberField(KV_TAG.version, kv.version);
  writer.bytesField(KV_TAG.value, kv.value);
  writer.numberField(KV_TAG.lease, kv.lease);
}
