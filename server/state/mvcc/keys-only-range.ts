import { DomainError } from "../../lib/base/domain-error.ts";
import type { Revision } from "../../lib/base/ids.ts";
import { TINY_BYTES } from "../../lib/memory/client-limits.ts";
import {
  RangeRequest_SortOrder as SortOrder,
  RangeRequest_SortTarget as SortTarget,
} from "../../lib/proto/gen/rpc_pb.js";
import type { RangeRequest } from "../../lib/proto/gen/rpc_pb.js";
import { lengthDelimitedSize } from "../../lib/proto/wire.ts";
import type { Fetching } from "./fetching.ts";
import { keyRange, type KeyRange } from "./key-range.ts";
import { RECORD_OVERHEAD_BYTES } from "./key-version.ts";
import { LeaseFinder, type LeaseSources } from "./lease-finder.ts";
import { rangeLimit, readRevision, revisionFilter, type RangeView } from "./range-plan.ts";
import { RangeResponseBuffer } from "./range-response-buffer.ts";
import { RangeWireResponse } from "./range-wire-response.ts";
import { keyRecordSize, writeKeyRecord } from "./record-codec.ts";
import { revisionHeader } from "./response-header.ts";
import { VersionCollector } from "./version-collector.ts";

/** The most that a lease adds to a record's field: a tag, a varint of 64 bits, and a byte of the record's length. */
const MAX_LEASE_BYTES = 12;

/** Checks whether a range returns no values, and has the order of the key index. */
export function isIndexOnly({ keysOnly, countOnly, sortTarget, sortOrder }: RangeRequest): boolean {
  return keysOnly && !countOnly && sortTarget === SortTarget.KEY && sortOrder !== SortOrder.DESCEND;
}

/**
 * Serves a range that `isIndexOnly` accepts. It reads only the records of keys that have changed since its revision. One
 * pass over the index measures the response, and a second one writes it. The read therefore holds no keys while it waits
 * for its memory.
 */
export function* readKeysOnly(
  view: RangeView,
  sources: LeaseSources,
  request: RangeRequest,
): Fetching<RangeWireResponse> {
  view.countRange();
  const header = revisionHeader(view.currentRevision);
  const revision = readRevision(view, Number(request.revision));
  const [limit, filter] = [rangeLimit(request), revisionFilter(request)];
  const range = keyRange(request.key, request.rangeEnd);
  let [matches, bytes] = [0, 0];
  const measurer = new VersionCollector(revision, limit + 1, filter, (version, { keyLength }) => {
    if (++matches <= limit) bytes += lengthDelimitedSize(keyRecordSize(keyLength, version, 0n)) + MAX_LEASE_BYTES;
  });
  for (let rest: KeyRange | undefined = range; rest;) {
    checkNotCompacted(view, revision);
    rest = measurer.visit(view.index, rest);
    if (rest) yield;
  }
  const keyCount = Math.min(matches, limit);
  const reservedBytes = bytes + keyCount * RECORD_OVERHEAD_BYTES;
  if (reservedBytes > TINY_BYTES) yield reservedBytes;
  const buffer = new RangeResponseBuffer(bytes);
  const finder = new LeaseFinder(sources);
  for (let rest: KeyRange | undefined = range; rest && buffer.count < keyCount;) {
    checkNotCompacted(view, revision);
    finder.begin(rest);
    const rollBack = buffer.checkpoint();
    const writer = new VersionCollector(revision, keyCount - buffer.count, filter, (version, history) => {
      const lease = finder.find(version, history);
      writeKeyRecord(buffer.beginRecord(keyRecordSize(history.keyLength, version, lease)), history, version, lease);
    });
    const next = writer.visit(view.index, rest);
    if (yield* finder.fetchMissing()) rollBack();
    else {
      rest = next;
      if (rest) yield;
    }
  }
  buffer.trim();
  const frame = { header, count: measurer.count, more: matches > limit, strip: undefined, sortAndLimit: undefined };
  return new RangeWireResponse(frame, buffer);
}

function checkNotCompacted(view: RangeView, revision: Revision): void {
  if (revision < view.cleanedRevision) throw new DomainError("compacted");
}
