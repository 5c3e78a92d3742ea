import { DomainError } from "../base/domain-error.ts";
import type { Revision } from "../base/ids.ts";
import type { Slices } from "../base/slices.ts";
import { TINY_BYTES } from "../memory/client-limits.ts";
import { RangeRequest_SortOrder as SortOrder, RangeRequest_SortTarget as SortTarget } from "../proto/gen/rpc_pb.js";
import type { RangeRequest } from "../proto/gen/rpc_pb.js";
import { lengthDelimitedSize } from "../proto/wire.ts";
import type { Fetching } from "./fetching.ts";
import { keyRange, type KeyRange } from "./key-range.ts";
import { RECORD_OVERHEAD_BYTES } from "./key-version.ts";
import { rangeLimit, readRevision, revisionFilter, type RangeView } from "./range-plan.ts";
import { RangeResponseBuffer } from "./range-response-buffer.ts";
import { RangeWireResponse } from "./range-wire-response.ts";
import { keyRecordSize, writeKeyRecord } from "./record-codec.ts";
import { revisionHeader } from "./response-header.ts";
import { VersionCollector } from "./version-collector.ts";

/** Checks whether a range returns only what the key index holds, and in the order of the index. */
export function isIndexOnly({ compatibility }: RangeView, request: RangeRequest): boolean {
  const { keysOnly, countOnly, sortTarget, sortOrder } = request;
  const isInKeyOrder = sortTarget === SortTarget.KEY && sortOrder !== SortOrder.DESCEND;
  return keysOnly && !countOnly && isInKeyOrder && !compatibility.keysOnlyHasLease;
}

/**
 * Serves a range that `isIndexOnly` accepts, without reading a record. One pass over the index measures the response,
 * and a second one writes it. The read therefore holds no keys while it waits for its memory.
 */
export function* readKeysOnly(view: RangeView, request: RangeRequest): Fetching<RangeWireResponse> {
  view.countRange();
  const header = revisionHeader(view.currentRevision);
  const revision = readRevision(view, Number(request.revision));
  const [limit, filter] = [rangeLimit(request), revisionFilter(request)];
  const range = keyRange(request.key, request.rangeEnd);
  let [matches, bytes] = [0, 0];
  const measurer = new VersionCollector(revision, limit + 1, filter, (version, { keyLength }) => {
    if (++matches <= limit) bytes += lengthDelimitedSize(keyRecordSize(keyLength, version));
  });
  yield* visitRange(view, revision, range, (rest) => measurer.visit(view.index, rest));
  const keyCount = Math.min(matches, limit);
  const reservedBytes = bytes + keyCount * RECORD_OVERHEAD_BYTES;
  if (reservedBytes > TINY_BYTES) yield reservedBytes;
  const buffer = new RangeResponseBuffer(bytes);
  const writer = new VersionCollector(revision, keyCount, filter, (version, history) =>
    writeKeyRecord(buffer.beginRecord(keyRecordSize(history.keyLength, version)), history, version),
  );
  yield* visitRange(view, revision, range, (rest) => (writer.isComplete ? undefined : writer.visit(view.index, rest)));
  const frame = { header, count: measurer.count, more: matches > limit, strip: undefined, sortAndLimit: undefined };
  return new RangeWireResponse(frame, buffer);
}

function* visitRange(
  view: RangeView,
  revision: Revision,
  range: KeyRange,
  visitSlice: (rest: KeyRange) => KeyRange | undefined,
): Slices<void> {
  for (let rest: KeyRange | undefined = range; rest;) {
    if (revision < view.cleanedRevision) throw new DomainError("compacted");
    rest = visitSlice(rest);
    if (rest) yield;
  }
}
