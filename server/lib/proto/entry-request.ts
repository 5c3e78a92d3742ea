import type { InternalRaftRequest } from "./gen/raft_internal_pb.js";
import { decodeEntryRequest } from "./nested-requests.ts";
import { EntryType, type Entry } from "./raft-message.ts";

/**
 * Returns an entry's request, or undefined if it has none. Members skip an entry that they cannot decode, but it stays
 * in their logs, so such an entry has none either.
 */
export function requestOfEntry(entry: Entry): InternalRaftRequest | undefined {
  try {
    return hasRequest(entry) ? decodeEntryRequest(entry.data) : undefined;
  } catch {
    return undefined;
  }
}

/** Checks whether an entry has data in the place of a request, which does not decode. */
export function isUndecodable(entry: Entry): boolean {
  return hasRequest(entry) && requestOfEntry(entry) === undefined;
}

/** Checks whether an entry holds a request. A new leader's empty entry and a membership change do not. */
export function hasRequest(entry: Entry): entry is Entry & { readonly data: Uint8Array } {
  return entry.type === EntryType.Normal && entry.data !== undefined && entry.data.length > 0;
}
