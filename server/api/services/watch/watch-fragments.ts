import { create } from "@bufbuild/protobuf";
import type { Slices } from "../../../lib/base/slices.ts";
import { WatchResponseSchema, type WatchResponse } from "../../../lib/proto/gen/rpc_pb.js";
import { eventSize } from "../../../lib/proto/watch-codec.ts";

/** The maximum encoding overhead of an event in a response. */
const EVENT_OVERHEAD_BYTES = 8;
/** The number of events that are measured in one time slice. */
const SLICE_EVENTS = 1000;

/**
 * Splits a watch response into fragments smaller than `maxBytes`. All but the last have the `fragment` flag set, and
 * the last keeps that of the response. A single large event is not split.
 */
export function* splitFragments(response: WatchResponse, maxBytes: number): Slices<WatchResponse[]> {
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
  finish(response.fragment);
  return fragments;
}
