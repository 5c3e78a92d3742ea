import type { WatchResponse } from "../lib/proto/gen/rpc_pb.js";

/** The fields of a watch response that show how far the watch has progressed. */
type WatchProgress = Pick<WatchResponse, "header" | "events" | "created" | "canceled" | "compactRevision" | "fragment">;

/**
 * The start revision of a watch for future changes only. The "created" response determines the first revision of such a
 * watch.
 */
export const FROM_NOW_ON = 0n;

/**
 * Returns the revision from which a watch must resume after `response`, which is the first revision that it has not
 * delivered. A watch that resumes there loses nothing and repeats no complete response. The result is never below
 * `nextRevision`.
 *
 * - Events advance the position past the last event. All events of a revision arrive together. The header is ignored,
 *   because it holds the store's revision, which is far ahead while the watch replays history.
 * - A fragment does not advance the position. Its last revision may be incomplete, and a caller that collects fragments
 *   has not delivered them yet. The final response advances the position past all fragments.
 * - A "created" response advances the position past the header's revision only for a watch that starts at
 *   `FROM_NOW_ON`. A watch with a start revision has yet to deliver that revision.
 * - A progress notification advances the position past the header's revision, because everything up to that revision
 *   has been delivered. A watch that starts at a future revision keeps its start revision.
 * - A canceled or compacted response does not advance the position, because the remaining events were never delivered.
 */
export function nextRevisionAfter(response: WatchProgress, nextRevision: bigint): bigint {
  const deliveredRevision = lastDeliveredRevision(response, nextRevision);
  return deliveredRevision !== undefined && deliveredRevision >= nextRevision ? deliveredRevision + 1n : nextRevision;
}

/**
 * Returns the revision up to which the response shows that all events were delivered, or undefined if it shows no such
 * revision.
 */
function lastDeliveredRevision(
  { header, events, created, fragment, ...rest }: WatchProgress,
  nextRevision: bigint,
): bigint | undefined {
  if (fragment) return undefined;
  const last = events.at(-1)?.kv?.modRevision;
  if (last !== undefined) return last;
  if (rest.canceled || rest.compactRevision !== 0n) return undefined;
  return created && nextRevision !== FROM_NOW_ON ? undefined : header?.revision;
}
