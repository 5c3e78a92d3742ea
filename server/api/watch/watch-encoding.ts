import { MAX_EVENTS_AT_ONCE } from "../../mvcc/watch-hub.ts";
import type { Event } from "../../proto/gen/kv_pb.js";
import type { WatchResponse } from "../../proto/gen/rpc_pb.js";
import type { SharedEncoding } from "../../proto/shared-encoding.ts";
import { encodeEvents, encodeWithSharedEvents, encodeWatchResponse } from "../../proto/watch-codec.ts";
import type { Node } from "../../node/node.ts";
import type { Fetching } from "../../mvcc/fetching.ts";

/** A response that has already been encoded. */
class EncodedResponse {
  readonly wire: Uint8Array;

  constructor(wire: Uint8Array) {
    this.wire = wire;
  }
}

/** Caches encoded events, because the same events are often sent to many watchers. */
const encodings = new WeakMap<readonly Event[], Promise<readonly Uint8Array[]>>();

/**
 * Encodes a watch response. A large response has already been encoded in time slices by `encodeLargeResponse`, and its
 * bytes are returned unchanged.
 */
export function watchEncoder(response: unknown): Uint8Array {
  return response instanceof EncodedResponse ? response.wire : encodeWatchResponse(response as WatchResponse);
}

/**
 * Encodes a watch response so that its encoded events can be shared with other watchers. Returns undefined for a
 * response that is already encoded.
 */
export function sharedWatchEncoder(response: unknown): SharedEncoding | undefined {
  return response instanceof EncodedResponse ? undefined : encodeWithSharedEvents(response as WatchResponse);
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
  if (!encoding) {
    encoding = Promise.resolve(node.read(encodeInChunks(events)));
    encodings.set(events, encoding);
  }
  const chunks = await encoding;
  const otherFields = encodeWatchResponse({ ...response, events: [] });
  const encoded = new EncodedResponse(await node.read(concatChunks([otherFields, ...chunks])));
  return encoded as unknown as WatchResponse;
}

function* encodeInChunks(events: readonly Event[]): Fetching<readonly Uint8Array[]> {
  const chunks: Uint8Array[] = [];
  for (let from = 0; from < events.length; from += MAX_EVENTS_AT_ONCE) {
    if (from > 0) yield;
    chunks.push(encodeEvents(events.slice(from, from + MAX_EVENTS_AT_ONCE)));
  }
  return chunks;
}

/**
 * Concatenates the chunks in a separate event-loop iteration, because many watchers may be waiting for the same events.
 */
function* concatChunks(chunks: readonly Uint8Array[]): Fetching<Uint8Array> {
  yield;
  return Buffer.concat(chunks);
}
