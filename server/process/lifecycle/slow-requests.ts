import type { Message } from "@bufbuild/protobuf";
import { CALL_WAITS } from "../../lib/base/call-usage.ts";
import type { LogFields } from "../../lib/ports/logger.ts";
import type { DeleteRangeResponse, RangeResponse, TxnRequest, TxnResponse } from "../../lib/proto/gen/rpc_pb.js";
import { requestText } from "../../lib/proto/request-text.ts";
import type { CallRecord } from "../../lib/rpc/call-record.ts";
import type { BoundMethod } from "../../lib/rpc/service.ts";

type CountFunction = (request: unknown, response: unknown) => readonly [request: number, response: number];

/**
 * The methods whose request content is logged. Each function returns the "request count" and "response count" fields as
 * etcd computes them. `response` is undefined if the call failed.
 */
const COUNT_FUNCTIONS: Readonly<Record<string, CountFunction>> = {
  "/etcdserverpb.KV/Range": (_, response) => [0, Number((response as RangeResponse | undefined)?.count ?? 0)],
  "/etcdserverpb.KV/Put": () => [1, 0],
  "/etcdserverpb.KV/DeleteRange": (_, response) => [
    0,
    Number((response as DeleteRangeResponse | undefined)?.deleted ?? 0),
  ],
  "/etcdserverpb.KV/Txn": (request, response) => {
    if (response === undefined) return [0, 0];
    return [(request as TxnRequest)[(response as TxnResponse).succeeded ? "success" : "failure"].length, 0];
  },
};

/**
 * Returns the fields of etcd's "request stats" log line. As in etcd, methods that are not in `COUNT_FUNCTIONS` get
 * counts of -1 and no content. The field `waits` is Kvorum's own.
 */
export function slowCallFields(method: BoundMethod, call: CallRecord, durationMs: number): LogFields {
  const { origin, request, response } = call;
  const counts = request === undefined ? undefined : COUNT_FUNCTIONS[method.path]?.(request, response);
  return {
    "start time": new Date(Date.now() - durationMs).toISOString(),
    "time spent": `${durationMs.toFixed(3)}ms`,
    remote: origin.remote,
    "response type": method.path,
    "request count": counts?.[0] ?? -1,
    "request size": counts ? call.requestBytes : -1,
    "response count": counts?.[1] ?? -1,
    "response size": counts ? call.responseBytes : -1,
    "request content": counts ? requestText(method.input, request as Message) : "",
    ...(call.isTimed && { waits: waitFields(call) }),
  };
}

function waitFields(call: CallRecord): LogFields {
  const waits = CALL_WAITS.filter((wait) => call[wait] > 0);
  return Object.fromEntries(waits.map((wait) => [wait, `${(call[wait] / 1000).toFixed(3)}ms`]));
}
