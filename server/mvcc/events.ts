import type { ByteString } from "../base/byte-string.ts";
import type { LeaseId, Revision } from "../base/ids.ts";
import { copyIfView } from "../base/slab.ts";
import { Event_EventType as EventType } from "../proto/gen/kv_pb.js";
import type { Event } from "../proto/gen/kv_pb.js";
import type { KeyVersion } from "./key-version.ts";

const EMPTY = new Uint8Array();

/** One change of one key: what an event is made of, once somebody watches the key. */
export interface KeyChange {
  readonly name: ByteString;
  /** The name's bytes. */
  readonly key: Uint8Array;
  /** Empty for a deletion. */
  readonly value: Uint8Array;
  /** The key's lease from now on; 0n if none. */
  readonly lease: LeaseId;
  readonly version: KeyVersion;
}

/** A change as watchers see it. It may wait for a slow one, and must not keep the whole request in memory that it came with. */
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

/** A deletion as watchers see it: the key and the revision. */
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
