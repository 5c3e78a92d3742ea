import type { Revision } from "../../lib/base/ids.ts";
import { Event_EventType as EventType } from "../../lib/proto/gen/kv_pb.js";
import type { Event } from "../../lib/proto/gen/kv_pb.js";

/**
 * Selects the events for a watcher. `rangeEnd` is as on the wire: empty for a single key, or one zero byte for all keys
 * from `key` on.
 */
export interface WatchTarget {
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
  readonly noPut: boolean;
  readonly noDelete: boolean;
  /** The first revision to deliver events for. It may be in the future. */
  readonly minRevision: Revision;
}

type Filters = Pick<WatchTarget, "noPut" | "noDelete">;

/** Checks whether an event passes the put and delete filters. Does not check its key. */
export function passesFilter(target: Filters, event: Event): boolean {
  return event.type === EventType.DELETE ? !target.noDelete : !target.noPut;
}

export function hasSameFilters(a: Filters, b: Filters): boolean {
  return a.noPut === b.noPut && a.noDelete === b.noDelete;
}
