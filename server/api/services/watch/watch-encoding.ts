import { MAX_EVENTS_AT_ONCE } from "../../../state/mvcc/watch-hub.ts";
import type { Event } from "../../../lib/proto/gen/kv_pb.js";
import type { WatchResponse } from "../../../lib/proto/gen/rpc_pb.js";
import type { SharedEncoding } from "../../../lib/proto/shared-encoding.ts";
import { encodeEvents, encodeWithSharedEvents, encodeWatchResponse } from "../../../lib/proto/watch-codec.ts";
import type { Node } from "../../../member/assembly/node.ts";
import type { Fetching } from "../../../state/mvcc/fetching.ts";

/** A response that has already been encoded. */
class EncodedResponse {
  readonly encoding: SharedEncoding;

  constructor(encoding: SharedEncoding) {
    this.encoding = encoding;
  }
}

/** The encoded events of a large response, and their total length. */
interface EncodedEvents {
  readonly parts: readonly Uint8Array[];
  readonly length: number;
}

/** Caches encoded events, because the same events are often sent to many watchers. */
const encodings = new WeakMap<readonly Event[], Promise<EncodedEvents>>();

/** Encodes a watch response into one buffer. A large response has already been encoded by `encodeLargeResponse`. */
export function watchEncoder(response: unknown): Uint8Array {
  if (!(response instanceof EncodedResponse)) return encodeWatchResponse(response as WatchResponse);
  return Buffer.concat([response.encoding.own, ...response.encoding.shared]);
}

/** Encodes a watch response so that its encoded events can be shared with other watchers. */
export function sharedWatchEncoder(response: unknown): SharedEncoding | undefined {
  return response instanceof EncodedResponse ? response.encoding : encodeWithSharedEvents(response as WatchResponse);
}

/** Checks whether a response is too large to be encoded in one event-loop iteration. */
export function isLargeResponse({ events }: WatchResponse): boolean {
  return events.length > MAX_EVENTS_AT_ONCE;
}

/**
 * Encodes a large response in time slices. The result is cast to `WatchResponse`, so that it can be sent in place of
 * the original.
 */
export async function encodeLargeResponse(node: Node, response: WatchResponse): Promise<WatchResponse> {
  const { events } = response;
  let encoding = encodings.get(events);
  const isFirst = !encoding;
  if (!encoding) {
    encoding = Promise.resolve(node.read(encodeInChunks(events)));
    encodings.set(events, encoding);
  }
  const { parts, length } = await encoding;
  await node.read(pause());
  const own = encodeWatchResponse({ ...response, events: [] });
  const allocatedBytes = own.length + (isFirst ? length : 0);
  const encoded = new EncodedResponse({ own, shared: parts, length: own.length + length, allocatedBytes });
  return encoded as unknown as WatchResponse;
}

function* encodeInChunks(events: readonly Event[]): Fetching<EncodedEvents> {
  const parts: Uint8Array[] = [];
  let length = 0;
  for (let from = 0; from < events.length; from += MAX_EVENTS_AT_ONCE) {
    if (from > 0) yield;
    for (const part of encodeEvents(events.slice(from, from + MAX_EVENTS_AT_ONCE))) {
      parts.push(part);
      length += part.length;
    }
  }
  return { parts, length };
}

/** Moves the sending to a separate event-loop iteration, because many watchers may be waiting for the same events. */
function* pause(): Fetching<void> {
  yield;
}
