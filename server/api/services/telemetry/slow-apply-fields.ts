import { TxnWireResponse } from "../../../state/apply/txn-wire-response.ts";
import { RangeWireResponse } from "../../../state/mvcc/range-wire-response.ts";
import type { LogFields } from "../../../lib/ports/logger.ts";
import { InternalRaftRequestSchema } from "../../../lib/proto/gen/raft_internal_pb.js";
import { RangeRequestSchema, TxnRequestSchema } from "../../../lib/proto/gen/rpc_pb.js";
import { requestText } from "../../../lib/proto/request-text.ts";
import type { TimedRequest } from "../../../member/tasks/apply-stats.ts";
import { operationName } from "../../../member/tasks/operation-durations.ts";
import { statusOf } from "../../../lib/rpc/fault-status.ts";

/** The kinds of entries that are safe to log, because they contain no password or token. */
const LOGGABLE_ENTRY_KINDS = ["range", "put", "deleteRange", "txn", "compaction", "leaseGrant", "leaseRevoke"] as const;

/** Describes a request and its response or error for etcd's log line "apply request took too long". */
export function slowApplyFields(request: TimedRequest, result: unknown): LogFields {
  return { ...requestFields(request), response: responseText(result), error: statusOf(result)?.message };
}

function requestFields(request: TimedRequest): LogFields {
  if (request.$typeName === "etcdserverpb.RangeRequest")
    return { prefix: "read-only range ", request: requestText(RangeRequestSchema, request) };
  if (request.$typeName === "etcdserverpb.TxnRequest")
    return { prefix: "read-only txn ", request: requestText(TxnRequestSchema, request) };
  const field = LOGGABLE_ENTRY_KINDS.find((name) => request[name] !== undefined);
  const text = field && requestText(InternalRaftRequestSchema, { [field]: request[field] });
  return { prefix: "", request: text ?? operationName(request) };
}

function responseText(result: unknown): string {
  if (result instanceof RangeWireResponse) return `${countText(result)} size:${result.byteLength}`;
  if (!(result instanceof TxnWireResponse)) return "";
  const ranges = result.responses
    .map(({ response }) => response.value)
    .filter((value) => value instanceof RangeWireResponse);
  return `responses:<${ranges.map(countText).join(" ")}> size:${result.byteLength}`;
}

function countText({ recordCount }: RangeWireResponse): string {
  return `range_response_count:${recordCount}`;
}
