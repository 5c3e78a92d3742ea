import { subscribe, unsubscribe } from "node:diagnostics_channel";
import { once } from "node:events";
import type { ClientHttp2Session, ClientHttp2Stream } from "node:http2";
import { createServer, type AddressInfo } from "node:net";
import { create } from "@bufbuild/protobuf";
import { expect, onTestFinished, test, vi } from "vitest";
import { Client } from "#/server/client/client.ts";
import { GrpcServer } from "#/server/api/grpc/grpc-server.ts";
import { createTracer } from "#/server/process/lifecycle/create-tracer.ts";
import { KV, PutRequestSchema, PutResponseSchema } from "#/server/lib/proto/gen/rpc_pb.js";
import { Upstream } from "#/server/api/proxy/upstream/upstream.ts";
import { bindService } from "#/server/lib/rpc/service.ts";
import { SpanCollector } from "#/test/support/metrics/span-collector.ts";
import { strictGuard } from "#/test/support/harness/strict-guard.ts";

const LAST_STREAM_ID = 2 ** 31 - 1;
const CALLERS = 8;
const CALLS_EACH = 25;
/** The key of a put that the member holds until the test releases it. */
const HELD = Uint8Array.of(1);

/** Collects this process's client sessions, in the order of their first streams. */
function recordSessions(): ReadonlySet<ClientHttp2Session> {
  const sessions = new Set<ClientHttp2Session>();
  const record = (message: unknown): void =>
    void sessions.add((message as { stream: ClientHttp2Stream }).stream.session as ClientHttp2Session);
  subscribe("http2.client.stream.created", record);
  onTestFinished(() => void unsubscribe("http2.client.stream.created", record));
  return sessions;
}

/** Serves puts with Kvorum's own HTTP/2 server. */
async function startMember() {
  const member = { puts: 0, release: Promise.withResolvers<void>(), endpoint: "" };
  const put = async ({ key }: { readonly key: Uint8Array }) => {
    member.puts++;
    if (key.length > 0) await member.release.promise;
    return create(PutResponseSchema);
  };
  const methods = bindService(KV, new Proxy({}, { get: () => put }) as never);
  const limits = {
    maxReceiveBytes: 1000,
    maxConcurrentStreams: 100,
    keepaliveTimeMs: Infinity,
    keepaliveTimeoutMs: Infinity,
  };
  const grpc = new GrpcServer(methods, { ...limits, guard: strictGuard });
  const server = createServer({ noDelay: true }, (socket) => grpc.serve(socket));
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close());
  member.endpoint = `127.0.0.1:${String((server.address() as AddressInfo).port)}`;
  return member;
}

type Put = (key?: Uint8Array) => Promise<unknown>;

function putWithClient(endpoint: string): Put {
  const client = new Client({ endpoints: [endpoint] });
  onTestFinished(() => client.close());
  return (key) => client.kv.put({ key }, { timeoutMs: 60_000 });
}

function putWithProxy(endpoint: string): Put {
  const upstream = new Upstream([endpoint], { tls: undefined });
  onTestFinished(() => upstream.close());
  return (key) => upstream.unary(KV.method.put, create(PutRequestSchema, { key }));
}

test.each([
  ["client", putWithClient],
  ["proxy", putWithProxy],
])(
  "the %s moves to a new connection before its stream IDs run out, and no call fails or is repeated",
  async (_, connect) => {
    const sessions = recordSessions();
    const member = await startMember();
    const put = connect(member.endpoint);
    const held = put(HELD);
    await put();
    const [first] = sessions;
    first!.setNextStreamID(LAST_STREAM_ID - CALLERS * CALLS_EACH);
    const putRepeatedly = async (): Promise<void> => {
      for (let count = 0; count < CALLS_EACH; count++) await put();
    };
    await Promise.all(Array.from({ length: CALLERS }, putRepeatedly));
    expect([member.puts, sessions.size]).toEqual([CALLERS * CALLS_EACH + 2, 2]);
    // The open call finishes on the old connection, which then closes.
    member.release.resolve();
    await held;
    await expect.poll(() => first!.destroyed).toBe(true);
  },
);

test("the trace exporter moves to a new connection before its stream IDs run out", async () => {
  const sessions = recordSessions();
  using collector = new SpanCollector();
  const tracing = { address: await collector.listen(), serviceName: "store", instanceId: "", samplingRatio: 1 };
  const logger = { info: vi.fn(), warn: vi.fn() };
  const tracer = (await createTracer({ tracing } as never, logger as never))!;
  onTestFinished(() => tracer.close());
  // A full batch is exported at once.
  const batchSize = 512;
  for (let batch = 1; batch <= 4; batch++) {
    for (let count = 0; count < batchSize; count++) tracer.beginCall("call", () => undefined)?.end();
    await expect.poll(() => collector.spans.length).toBe(batch * batchSize);
    if (batch === 1) [...sessions][0]!.setNextStreamID(LAST_STREAM_ID - 2);
  }
  expect(sessions.size).toBe(2);
});
