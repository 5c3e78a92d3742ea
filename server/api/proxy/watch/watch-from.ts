import { nextRevisionAfter } from "../../../client/watch-position.ts";
import type { WatchResponse } from "../../../lib/proto/gen/rpc_pb.js";
import type { KeyInterval } from "../keys/key-namespace.ts";
import type { WatchSource } from "./watch-broadcast.ts";
import type { OpenWatch } from "./watch-ranges.ts";

/** The start revision of a watch, and the token to open it with. */
export interface WatchStart {
  readonly from: bigint;
  readonly token: string | undefined;
}

/** Opens an unshared watch. It tracks its own revision, so that it resumes there after a reconnect. */
export function watchFrom(
  openWatch: OpenWatch,
  keys: KeyInterval,
  { from, token }: WatchStart,
  onResponse: (response: WatchResponse) => void,
): WatchSource {
  let nextRevision = from;
  return openWatch(keys, token, {
    get nextRevision() {
      return nextRevision;
    },
    deliver: (response) => {
      nextRevision = nextRevisionAfter(response, nextRevision);
      onResponse(response);
    },
  });
}
