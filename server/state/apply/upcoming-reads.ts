import { byteString } from "../../lib/base/byte-string.ts";
import type { KeyVersion } from "../mvcc/key-version.ts";
import type { Mvcc } from "../mvcc/mvcc.ts";
import type { InternalRaftRequest } from "../../lib/proto/gen/raft_internal_pb.js";
import { needsRecords } from "./compare.ts";

/** The limits on one batch of prefetched records. */
const MAX_RECORDS = 64;
const MAX_BYTES = 256 * 1024;

/**
 * Predicts which records must be fetched from the store to apply these requests, so that they can be prefetched. It
 * considers compares of a single key's value or lease, and puts that keep the current value. Records that are already
 * in memory are left out. A wrong prediction does not change any result.
 */
export function upcomingReads(mvcc: Mvcc, requests: Iterable<InternalRaftRequest>): readonly KeyVersion[] {
  const missing: KeyVersion[] = [];
  let bytes = 0;
  for (const request of requests) {
    for (const key of keysRead(request)) {
      const version = mvcc.index.get(byteString(key))?.newest();
      if (!version || version.isTombstone || mvcc.peek(version)) continue;
      bytes += version.rowBytes;
      if (bytes > MAX_BYTES || missing.push(version) === MAX_RECORDS) return missing;
    }
  }
  return missing;
}

function* keysRead({ put, txn }: InternalRaftRequest): Generator<Uint8Array> {
  if (put?.ignoreValue) yield put.key;
  for (const compare of txn?.compare ?? [])
    if (needsRecords(compare) && compare.rangeEnd.length === 0) yield compare.key;
}
