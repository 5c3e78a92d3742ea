import { byteString } from "../base/byte-string.ts";
import type { KeyVersion } from "../mvcc/key-version.ts";
import type { Mvcc } from "../mvcc/mvcc.ts";
import type { InternalRaftRequest } from "../proto/gen/raft_internal_pb.js";
import { needsRecords } from "./compare.ts";

/** The limits on one batch of prefetched records. */
const MAX_RECORDS = 64;
const MAX_BYTES = 256 * 1024;

/**
 * Returns the records that applying these requests will probably read, and that are not in memory. They belong to
 * compares of one key's value or lease, and to puts that keep the value. A wrong guess changes no result.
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
