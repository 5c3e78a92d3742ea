import type { WatchResponse } from "../proto/gen/rpc_pb.js";

/** The fields of a watch response that show how far the watch has progressed. */
type WatchProgress = Pick<WatchResponse, "header" | "events" | "created" | "canceled" | "compactRevision" | "fragment">;

/** The start revision of a watch for future changes only. Such a watch learns its first revision when it is created. */
export const FROM_NOW_ON = 0n;

/**
 * Returns the first revision that a watch has not delivered, after taking `response` into account. A watch that resumes
 * there loses nothing and repeats no complete response. The result never decreases.
 *
 * - Events advance it past the last event. All events of a revision arrive together. The header is ignored, because it
 *   holds the store's revision, which is far ahead while the watch replays history.
 * - A fragment does not advance it. Its last revision may be incomplete, and a caller that collects fragments has not
 *   delivered them yet. The final response advances it past all of them.
 * - A "created" response advances it past the header's revision only for a watch that starts at `FROM_NOW_ON`. A watch
 *   with a start revision has yet to deliver that revision.
 * - A progress notification advances it past the header's revision, because everything up to there has been delivered.
 *   A watch that starts at a future revision keeps its start revision.
 * - A canceled or compacted response does not advance it, because the remaining events were never delivered.
 */
export function nextRevisionAfter(response: WatchProgress, nextRevision: bigint): bigint {
  const deliveredRevision = lastDeliveredRevision(response, nextRevision);
  return deliveredRevision !== undefined && deliveredRevision >= nextRevision ? deliveredRevision + 1n : nextRevision;
}

/** Returns the last revision that the response completes, or undefined if it does not show one. */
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
