import type { ByteString } from "../../lib/base/byte-string.ts";
import type { LeaseId, Revision } from "../../lib/base/ids.ts";
import { copyIfView } from "../../lib/base/slab.ts";
import { Event_EventType as EventType } from "../../lib/proto/gen/kv_pb.js";
import type { Event } from "../../lib/proto/gen/kv_pb.js";
import type { KeyVersion } from "./key-version.ts";

const EMPTY = new Uint8Array();

/** The memory of an event's JavaScript objects, which the watchers of the same keys share. */
export const EVENT_OBJECT_BYTES = 300;

/** A change to one key. It is converted to an event only if the key is watched. */
export interface KeyChange {
  /** The key, as a byte string. */
  readonly name: ByteString;
  /** The same key as `name`, as bytes. */
  readonly key: Uint8Array;
  /** Empty for a deletion. */
  readonly value: Uint8Array;
  /** The key's lease after the change, or 0n if it has none. */
  readonly lease: LeaseId;
  readonly version: KeyVersion;
}

/**
 * Converts a change to a watch event. The event may be queued for a slow watcher, so it must not keep the buffer of the
 * whole request alive.
 */
export function toWatchEvent({
  key,
  value,
  lease,
  version: { main, isTombstone, createRevision, version },
}: KeyChange): Event {
  if (isTombstone) return deleteEvent(copyIfView(key), main);
  const modRevision = BigInt(main);
  return {
    $typeName: "mvccpb.Event",
    type: EventType.PUT,
    kv: {
      $typeName: "mvccpb.KeyValue",
      key: copyIfView(key),
      createRevision: createRevision === main ? modRevision : BigInt(createRevision),
      modRevision,
      version: BigInt(version),
      value: copyIfView(value),
      lease,
    },
  };
}

/** Creates a delete event, which holds only the key and the revision. */
export function deleteEvent(key: Uint8Array, main: Revision): Event {
  return {
    $typeName: "mvccpb.Event",
    type: EventType.DELETE,
    kv: {
      $typeName: "mvccpb.KeyValue",
      key,
      createRevision: 0n,
      modRevision: BigInt(main),
      version: 0n,
      value: EMPTY,
      lease: 0n,
    },
  };
}
