import { expect, test } from "vitest";
import { increase } from "#/test/bench/control-plane/counters.ts";
import { callMix, failedCalls, parseStoreCalls } from "#/test/bench/control-plane/store-calls.ts";
import {
  failedRequests,
  parseStoreRequests,
  requestFigures,
  writeMix,
} from "#/test/bench/control-plane/store-requests.ts";

/** Returns an API server's page for one operation. The counts are those up to 5 ms, up to 25 ms, and in all. */
function requestPage(operation: string, [fast, medium, all]: readonly [number, number, number], errors = 0): string {
  const labels = `group="",operation="${operation}",resource="pods"`;
  return `# TYPE etcd_requests_total counter
etcd_requests_total{${labels}} ${String(all)}
etcd_request_errors_total{${labels}} ${String(errors)}
etcd_request_duration_seconds_bucket{${labels},le="0.025"} ${String(medium)}
etcd_request_duration_seconds_bucket{${labels},le="0.005"} ${String(fast)}
etcd_request_duration_seconds_bucket{${labels},le="+Inf"} ${String(all)}
etcd_request_duration_seconds_sum{${labels}} ${String(all / 250)}
etcd_request_duration_seconds_count{${labels}} ${String(all)}
apiserver_request_total{${labels}} 999
`;
}

function handled(method: string, code: string, count: number): string {
  return `grpc_server_handled_total{grpc_code="${code}",grpc_method="${method}"} ${String(count)}\n`;
}

test("a phase has the requests between two readings, including those of a new series", () => {
  const before = parseStoreRequests(requestPage("update", [0, 0, 500], 1));
  const after = parseStoreRequests(requestPage("update", [50, 50, 550], 3) + requestPage("get", [50, 50, 50]));
  expect(requestFigures(increase(before, after))).toEqual({
    requests: 100,
    requestErrors: 2,
    requestMeanMs: expect.closeTo(4) as number,
    requestP99Ms: expect.closeTo(4.95) as number,
  });
});

test.each<[readonly [number, number, number], number]>([
  [[98, 100, 100], 15],
  [[99, 99, 100], 5],
  [[10, 20, 100], 25],
  [[0, 0, 0], 0],
])("the buckets %j have a p99 of %d ms", (counts, ms) => {
  expect(requestFigures(parseStoreRequests(requestPage("get", counts)))["requestP99Ms"]).toBeCloseTo(ms);
});

test("reads do not count toward the mix of writes", () => {
  const counts = Object.entries({ update: 80, create: 15, delete: 5, get: 40 });
  const page = counts.map(([operation, count]) => requestPage(operation, [0, 0, count])).join("");
  expect(writeMix(parseStoreRequests(page))).toEqual({ updatePercent: 80, createPercent: 15, deletePercent: 5 });
});

test("failed requests are named by their operation and resource", () => {
  const page = requestPage("get", [1, 1, 1]) + requestPage("update", [5, 5, 5], 2);
  expect(failedRequests(parseStoreRequests(page))).toEqual(["update of pods: 2"]);
});

test("the mix adds up the members' calls, and counts watch streams apart from them", () => {
  const started = Object.entries({ Txn: 80, Range: 10, RangeStream: 5, LeaseGrant: 1, Compact: 4, Watch: 30 });
  const member =
    parseStoreCalls(`${started.map(([method, count]) => `grpc_server_started_total{grpc_method="${method}"} ${String(count)}`).join("\n")}
${handled("Watch", "Canceled", 10)}${handled("Txn", "OK", 80)}grpc_server_msg_received_total{grpc_method="Watch"} 35
grpc_server_msg_sent_total{grpc_method="Watch"} 200
grpc_server_msg_sent_total{grpc_method="Txn"} 80
etcd_debugging_mvcc_events_total 70
`);
  expect(callMix([...member, ...member])).toEqual({
    calls: 200,
    txnPercent: 80,
    rangePercent: 15,
    leaseGrantPercent: 1,
    otherPercent: 4,
    compactions: 8,
    openWatchStreams: 40,
    watchRequests: 70,
    watchResponses: 400,
    watchEvents: 140,
  });
});

test.each([
  ["Txn", "OK", 3, []],
  ["Txn", "Canceled", 3, []],
  ["Txn", "Unavailable", 0, []],
  ["Txn", "Unavailable", 3, ["Txn with Unavailable: 3"]],
  ["Watch", "Unavailable", 3, []],
  ["Watch", "Internal", 1, ["Watch with Internal: 1"]],
])("%s that ends with %s %d times gives the failures %j", (method, code, count, expected) => {
  expect(failedCalls(parseStoreCalls(handled(method, code, count)))).toEqual(expected);
});
