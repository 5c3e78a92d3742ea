import { create } from "@bufbuild/protobuf";
import type { Slices } from "../../base/slices.ts";
import { WatchResponseSchema, type WatchResponse } from "../../proto/gen/rpc_pb.js";
import { eventSize } from "../../proto/watch-codec.ts";

/** What an event takes in a response besides its own bytes, at most. */
const EVENT_OVERHEAD_BYTES = 8;
/** Events that are measured between two pauses. */
const SLICE_EVENTS = 1000;

/**
 * Splits a watch response into fragments smaller than `maxBytes`. All but the last have the `fragment` flag set. A
 * single large event is not split.
 */
export function* splitFragments(response: WatchResponse, maxBytes: number): Slices<readonly WatchResponse[]> {
  const fragments: WatchResponse[] = [];
  let events: WatchResponse["events"] = [];
  let bytes = 0;
  const finish = (fragment: boolean): void => {
    const part = create(WatchResponseSchema, { ...response, fragment });
    part.events = events;
    fragments.push(part);
    events = [];
    bytes = 0;
  };
  let measured = 0;
  for (const event of response.events) {
    if (++measured % SLICE_EVENTS === 0) yield;
    const size = eventSize(event) + EVENT_OVERHEAD_BYTES;
    if (events.length > 0 && bytes + size >= maxBytes) finish(true);
    events.push(event);
    bytes += size;
  }
  finish(false);
  return fragments;
}
