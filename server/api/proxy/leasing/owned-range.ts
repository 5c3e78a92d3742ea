import { create } from "@bufbuild/protobuf";
import type { KeyValue } from "../../../lib/proto/gen/kv_pb.js";
import {
  RangeRequest_SortOrder as SortOrder,
  RangeRequest_SortTarget as SortTarget,
  RangeResponseSchema,
  type RangeRequest,
  type RangeResponse,
  type ResponseHeader,
} from "../../../lib/proto/gen/rpc_pb.js";
import { isWithinRevisionBounds } from "../../../lib/proto/revision-bounds.ts";

const NO_VALUE = new Uint8Array();

/**
 * Checks whether a request is a valid read of one key at the current revision. Only such a read can be served from the
 * key's cached state.
 */
export function isSingleKeyRead(request: RangeRequest): boolean {
  const { key, rangeEnd, revision } = request;
  return key.length > 0 && rangeEnd.length === 0 && revision === 0n && hasValidSort(request);
}

/** Checks whether the sort order and target are known values. The cluster rejects any others. */
export function hasValidSort({ sortOrder, sortTarget }: RangeRequest): boolean {
  return SortOrder[sortOrder] !== undefined && SortTarget[sortTarget] !== undefined;
}

/**
 * Builds the response that the cluster would return for a read of one key. An undefined `kv` means that the key does
 * not exist.
 */
export function singleKeyResponse(
  request: RangeRequest,
  kv: KeyValue | undefined,
  header: ResponseHeader | undefined,
): RangeResponse {
  const headerField = header && { header };
  if (!kv) return create(RangeResponseSchema, { ...headerField });
  const omitsRecord = request.countOnly || !isWithinRevisionBounds(request, kv);
  if (omitsRecord) return create(RangeResponseSchema, { ...headerField, count: 1n });
  const record = request.keysOnly ? { ...kv, value: NO_VALUE } : kv;
  return create(RangeResponseSchema, { ...headerField, count: 1n, kvs: [record] });
}
