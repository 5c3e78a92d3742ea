import { byteString } from "../../lib/base/byte-string.ts";
import type { RangeRequest } from "../../lib/proto/gen/rpc_pb.js";
import { hasRevisionBounds } from "../../lib/proto/revision-bounds.ts";
import { SMALL_BYTES, TINY_BYTES } from "../../lib/memory/client-limits.ts";
import type { RecordCache } from "./fetching.ts";
import { RangeWireResponse } from "./range-wire-response.ts";
import type { RangeView } from "./range-plan.ts";
import { revisionHeader } from "./response-header.ts";
import type { CallAccount } from "../../lib/memory/call-account.ts";

/**
 * Serves the most common read, the current value of one key, if the value is small and in memory. It bypasses the ten
 * generators of the general range path, which would account for half of such a read's short-lived allocations. Returns
 * undefined for any other read, which `readRange` must serve.
 */
export function readPoint(
  view: RangeView & RecordCache,
  request: RangeRequest,
  memory?: CallAccount,
): RangeWireResponse | undefined {
  const { key, rangeEnd, revision, keysOnly, countOnly } = request;
  if (rangeEnd.length > 0 || revision > 0n || keysOnly || countOnly || hasRevisionBounds(request)) return undefined;
  const version = view.index.get(byteString(key))?.at(view.currentRevision);
  const records: Uint8Array[] = [];
  if (version && !version.isTombstone) {
    const record = view.record(version);
    if (!record || record.length > SMALL_BYTES) return undefined;
    if (record.length > TINY_BYTES && memory?.tryReserveResponse(record.length) === false) return undefined;
    view.countLookups(1, 0);
    records.push(record);
  }
  view.countRange();
  const header = revisionHeader(view.currentRevision);
  return new RangeWireResponse(
    { header, count: records.length, strip: undefined, more: false, sortAndLimit: undefined },
    records,
  );
}
