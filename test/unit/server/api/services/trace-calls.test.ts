import { expect, test } from "vitest";
import { MAX_STREAM_RENEWALS } from "#/server/api/services/keep-alive-streams.ts";
import { traceCalls } from "#/server/api/services/telemetry/trace-calls.ts";

test("the span of each pipelined renewal lasts until its response", async () => {
  let ended = 0;
  const tracer = { beginCall: () => ({ begin: () => ({ end: () => ended++ }), end: () => undefined }) };
  const endedAt = { lastRequest: -1, firstResponse: -1 };
  const handle = async (call) => {
    await Array.fromAsync(call.requests);
    endedAt.lastRequest = ended;
    call.send({});
    endedAt.firstResponse = ended;
  };
  const method = { kind: "bidi", path: "/etcdserverpb.Lease/LeaseKeepAlive", handle };
  const [traced] = traceCalls([method], tracer, { hasOperationSpans: true });
  const requests = Array.from({ length: MAX_STREAM_RENEWALS }, (_, id) => ({ ID: BigInt(id) }));
  await traced.handle({ requests, metadata: () => undefined, send: () => true });
  expect(endedAt).toEqual({ lastRequest: 0, firstResponse: 1 });
});
