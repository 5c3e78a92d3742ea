import { once } from "node:events";
import { connect, constants, type ClientHttp2Session, type ClientHttp2Stream } from "node:http2";
import { setTimeout as sleep } from "node:timers/promises";
import { gzipSync } from "node:zlib";
import { create, fromBinary, toBinary, type MessageInitShape } from "@bufbuild/protobuf";
import { expect, onTestFinished, test, vi } from "vitest";
import { equalBytes } from "#/server/lib/base/bytes.ts";
import { unknownMethodText } from "#/server/api/grpc/call-request.ts";
import type { GrpcServerOptions } from "#/server/api/grpc/grpc-server-options.ts";
import { GrpcServer } from "#/server/api/grpc/grpc-server.ts";
import { SharedListener } from "#/server/api/grpc/listener/shared-listener.ts";
import { SocketAccounts } from "#/server/api/grpc/listener/socket-accounts.ts";
import { decompress } from "#/server/api/grpc/decompress.ts";
import {
  KV,
  PutRequestSchema,
  PutResponseSchema,
  Watch,
  WatchRequestSchema,
  WatchResponseSchema,
  type WatchRequest,
  type WatchResponse,
} from "#/server/lib/proto/gen/rpc_pb.js";
import { bindService, type BoundMethod, type CallContext, type StreamCall } from "#/server/lib/rpc/service.ts";
import { strictGuard } from "#/test/support/harness/strict-guard.ts";
import { framed } from "./framed.ts";

vi.mock("#/server/api/grpc/decompress.ts", { spy: true });

const LIMITS: GrpcServerOptions = {
  maxReceiveBytes: 300_000,
  maxConcurrentStreams: 1000,
  keepaliveTimeMs: Infinity,
  keepaliveTimeoutMs: Infinity,
  guard: strictGuard,
};

interface Handlers {
  /** Runs before the Put handler responds. The response echoes the request's key and value. */
  readonly put?: (call: CallContext) => Promise<void> | undefined;
  readonly watch?: (call: StreamCall<WatchRequest, WatchResponse>) => Promise<void>;
}

const failIfCalled = (): never => {
  throw new Error("not called");
};

function methods({ put, watch = async () => undefined }: Handlers): readonly BoundMethod[] {
  const kv = bindService(KV, {
    put: async ({ key, value }, context) => {
      await put?.(context);
      return create(PutResponseSchema, { prevKv: { key, value } });
    },
    range: failIfCalled,
    rangeStream: failIfCalled,
    deleteRange: failIfCalled,
    txn: failIfCalled,
    compact: failIfCalled,
  });
  return [...kv, ...bindService(Watch, { watch })];
}

interface TestServer {
  readonly server: GrpcServer;
  readonly session: ClientHttp2Session;
}

/** Starts a server on a free port and connects a client to it. */
async function start(handlers: Handlers, options: Partial<GrpcServerOptions> = {}): Promise<TestServer> {
  const server = new GrpcServer(methods(handlers), { ...LIMITS, ...options });
  const protocols = {
    guard: strictGuard,
    http1: failIfCalled,
    http2: server.serve.bind(server),
    onRejected: () => undefined,
  };
  const listener = new SharedListener(protocols, undefined);
  await listener.listen({ host: "127.0.0.1", port: 0 });
  const session = connect(`http://127.0.0.1:${String(listener.port())}`);
  session.on("error", () => undefined);
  onTestFinished(async () => {
    session.destroy();
    listener.stopAccepting();
    await server.stop(0);
  });
  await once(session, "connect");
  return { server, session };
}

function call(session: ClientHttp2Session, path: string, headers = {}): ClientHttp2Stream {
  const stream = session.request({
    ":method": "POST",
    ":path": path,
    "content-type": "application/grpc",
    te: "trailers",
    ...headers,
  });
  stream.on("error", () => undefined);
  return stream;
}

interface CallResult {
  readonly code: string;
  readonly text: string;
  readonly body: Buffer;
}

/** Waits for a call to close and returns its status and body. A reset stream has the code `reset N`. */
async function readResult(stream: ClientHttp2Stream): Promise<CallResult> {
  const chunks: Buffer[] = [];
  let status: Record<string, unknown> = {};
  stream.on("response", (headers) => (status = { ...headers }));
  stream.on("trailers", (headers) => (status = { ...status, ...headers }));
  stream.on("data", (chunk: Buffer) => chunks.push(chunk));
  await once(stream, "close");
  const code = (status["grpc-status"] as string | undefined) ?? `reset ${String(stream.rstCode)}`;
  return { code, text: (status["grpc-message"] as string | undefined) ?? "", body: Buffer.concat(chunks) };
}

const put = (message: MessageInitShape<typeof PutRequestSchema> = {}): Uint8Array =>
  framed(toBinary(PutRequestSchema, create(PutRequestSchema, message)));

async function sendPut(session: ClientHttp2Session, body: Uint8Array = put(), headers = {}): Promise<CallResult> {
  const stream = call(session, "/etcdserverpb.KV/Put", headers);
  stream.end(body);
  return readResult(stream);
}

/** Returns the value that a Put response echoes. */
function echoedValue({ body }: CallResult): Uint8Array {
  return Uint8Array.from(fromBinary(PutResponseSchema, body.subarray(5)).prevKv?.value ?? []);
}

test("reassembles a large or fragmented request and returns the complete response", async () => {
  const { session } = await start({});
  const value = Uint8Array.from({ length: 250_000 }, (_, i) => i * 7);
  const large = await sendPut(session, put({ value }));
  expect(equalBytes(echoedValue(large), value)).toBe(true);
  const slow = call(session, "/etcdserverpb.KV/Put");
  for (const byte of put({ value: Uint8Array.of(1, 2) })) {
    slow.write(Uint8Array.of(byte));
    await new Promise(setImmediate);
  }
  const result = await readResult(slow);
  expect([result.code, echoedValue(result)]).toEqual(["0", Uint8Array.of(1, 2)]);
});

test("rejects invalid requests with grpc-go's status codes and messages", async () => {
  const { session } = await start({});
  const compressed = gzipSync(toBinary(PutRequestSchema, create(PutRequestSchema, { value: Uint8Array.of(5) })));
  const compressedFrame = framed(compressed);
  compressedFrame[0] = 1;
  const decompressed = await sendPut(session, compressedFrame, { "grpc-encoding": "gzip" });
  expect(echoedValue(decompressed)).toEqual(Uint8Array.of(5));
  const bomb = framed(gzipSync(Buffer.alloc(10_000_000)));
  bomb[0] = 1;
  const refused = [
    [await sendPut(session, compressedFrame), "13", "compressed flag set with identity or empty encoding"],
    [await sendPut(session, compressedFrame, { "grpc-encoding": "snappy" }), "12", "Decompressor is not installed"],
    [await sendPut(session, bomb, { "grpc-encoding": "gzip" }), "8", "failed to decompress"],
    [await sendPut(session, put({ value: new Uint8Array(300_001) })), "8", "received message larger than max (300"],
    [await sendPut(session, framed(Uint8Array.of(0xff))), "13", "error unmarshalling request"],
    [await sendPut(session, new Uint8Array(0)), "13", "EOF"],
    [await sendPut(session, new Uint8Array(3)), "13", "unexpected EOF"],
    [await sendPut(session, put(), { "grpc-timeout": "soon" }), "13", "malformed grpc-timeout"],
    [await sendPut(session, put(), { ":path": "/a.B/C%" }), "12", "unknown service a.B"],
    [await sendPut(session, put(), { ":path": "/etcdserverpb.KV/%" }), "12", "unknown method %25 for service"],
  ] as const;
  for (const [result, code, text] of refused) {
    expect(result.code, text).toBe(code);
    expect(result.text).toContain(text);
  }
});

test.each([
  ["/a.Service/Nope", "unknown method Nope for service a.Service"],
  ["/b.Other/Method", "unknown service b.Other"],
  ["/a.Service/Method/", "unknown service a.Service/Method"],
  ["/Method", 'malformed method name: "/Method"'],
  ["/", 'malformed method name: "/"'],
])("returns grpc-go's error message for the unknown path %s", (path, text) => {
  expect(unknownMethodText(path, new Set(["a.Service"]))).toBe(text);
});

test("completes in-flight calls after the client sends GOAWAY, with or without an error code", async () => {
  for (const code of [constants.NGHTTP2_NO_ERROR, constants.NGHTTP2_INTERNAL_ERROR]) {
    const release = Promise.withResolvers<void>();
    const { session } = await start({ put: () => release.promise });
    const early = sendPut(session);
    await new Promise(setImmediate);
    const late = sendPut(session);
    session.goaway(code);
    session.close();
    setImmediate(release.resolve);
    expect([(await early).code, (await late).code]).toEqual(["0", "0"]);
  }
});

test("a stopping server waits for in-flight calls, but not for those of disconnected clients", async () => {
  const release = Promise.withResolvers<void>();
  const { server, session } = await start({ put: () => release.promise });
  const running = sendPut(session);
  await new Promise((resolve) => session.ping(resolve));
  const stopped = server.stop(60_000);
  await once(session, "goaway");
  release.resolve();
  expect((await running).code).toBe("0");
  await stopped;
  const other = await start({ put: () => new Promise(() => undefined) });
  void sendPut(other.session);
  await new Promise((resolve) => other.session.ping(resolve));
  other.session.destroy();
  await other.server.stop(60_000);
});

test("fails a call at its deadline, and marks a waiting call as canceled only when the client cancels it", async () => {
  const calls: CallContext[] = [];
  const { session } = await start({
    put: (context) => {
      calls.push(context);
      return new Promise((resolve) => context.onCancelled(resolve));
    },
  });
  const expired = await sendPut(session, put(), { "grpc-timeout": "20m" });
  expect([expired.code, expired.text]).toEqual(["4", "context deadline exceeded"]);
  // On a busy machine, the first call may have expired before it reached its handler.
  const callsBefore = calls.length;
  const cancelled = call(session, "/etcdserverpb.KV/Put", { "grpc-timeout": "1000H" });
  cancelled.end(put());
  await expect.poll(() => calls.length).toBe(callsBefore + 1);
  expect(calls[callsBefore]?.isCancelled).toBe(false);
  cancelled.close(constants.NGHTTP2_CANCEL);
  await expect.poll(() => calls[callsBefore]?.isCancelled).toBe(true);
});

test("applies backpressure to an unread stream without blocking other calls on the connection", async () => {
  let sent = 0;
  const { session } = await start({
    watch: async (stream) => {
      const large = create(WatchResponseSchema, { cancelReason: "x".repeat(50_000) });
      for (; sent < 1000 && !stream.isCancelled; sent++) if (!stream.send(large)) await stream.drained();
    },
  });
  const watch = call(session, "/etcdserverpb.Watch/Watch");
  await once(watch, "response");
  for (let i = 0; i < 20; i++) expect((await sendPut(session)).code).toBe("0");
  const sentWhileBlocked = sent;
  expect(sentWhileBlocked).toBeLessThan(20);
  let bytes = 0;
  watch.on("data", (chunk: Buffer) => (bytes += chunk.length));
  watch.end();
  await once(watch, "end");
  expect([sent, bytes > 50_000_000]).toEqual([1000, true]);
});

test("cancels the handler when a stream's input is malformed, oversized or truncated", async () => {
  const ended: boolean[] = [];
  const { session } = await start({
    watch: async (stream) => {
      await new Promise<void>((resolve) => stream.onCancelled(resolve));
      ended.push(stream.isCancelled);
    },
  });
  for (const [body, code] of [
    [framed(Uint8Array.of(0xff)), "13"],
    [framed(new Uint8Array(300_001)), "8"],
    [new Uint8Array(3), "13"],
  ] as const) {
    const watch = call(session, "/etcdserverpb.Watch/Watch");
    watch.end(body);
    expect((await readResult(watch)).code).toBe(code);
  }
  await expect.poll(() => ended).toEqual([true, true, true]);
});

test("applies backpressure while the handler reads no requests, and delivers all of them later", async () => {
  const release = Promise.withResolvers<void>();
  let readCount = 0;
  const { session } = await start({
    watch: async (stream) => {
      await release.promise;
      for await (const request of stream.requests) readCount += request.requestUnion.case === "createRequest" ? 1 : 0;
    },
  });
  const value = { case: "createRequest", value: { key: new Uint8Array(10_000) } } as const;
  const request = framed(toBinary(WatchRequestSchema, create(WatchRequestSchema, { requestUnion: value })));
  const watch = call(session, "/etcdserverpb.Watch/Watch");
  for (let i = 0; i < 500; i++) watch.write(request);
  watch.end();
  expect((await sendPut(session)).code).toBe("0");
  expect(watch.writableLength).toBeGreaterThan(1_000_000);
  release.resolve();
  expect((await readResult(watch)).code).toBe("0");
  expect(readCount).toBe(500);
});

test("sends grpc-go's too_many_pings GOAWAY to a client that pings too often", async () => {
  const { session } = await start({}, { minPingIntervalMs: 1000 });
  const goaway = new Promise<readonly [code: number, text: string]>((resolve) => {
    session.on("goaway", (code, _last, data) => resolve([code, Buffer.from(data ?? []).toString()]));
  });
  const closed = new Promise((resolve) => session.on("close", resolve));
  for (let sent = 0; sent < 6 && !session.destroyed; sent++) await new Promise((resolve) => session.ping(resolve));
  expect(await goaway).toEqual([constants.NGHTTP2_ENHANCE_YOUR_CALM, "too_many_pings"]);
  await closed;
});

test("counts the memory of requests and responses only while their calls hold them", async () => {
  const accounts = new SocketAccounts();
  const { memory } = accounts;
  let readCount = 0;
  const watch: Handlers["watch"] = async ({ requests }) => {
    for await (const _ of requests) readCount++;
  };
  const { session } = await start({ watch }, { accounts });
  const key = new Uint8Array(200_000);
  await readResult(call(session, "/etcdserverpb.KV/Put").end(put({ key })));
  const watching = call(session, "/etcdserverpb.Watch/Watch");
  const request = create(WatchRequestSchema, { requestUnion: { case: "createRequest", value: { key } } });
  for (let i = 0; i < 10; i++) watching.write(framed(toBinary(WatchRequestSchema, request)));
  await expect.poll(() => readCount).toBe(10);
  // The handler's loop still references one request, and a small request may be a view of a large one's buffer.
  watching.write(framed(new Uint8Array()));
  await expect.poll(() => readCount).toBe(11);
  expect(Math.floor(memory.inputBytes / key.length)).toBe(1);
  const halfSent = call(session, "/etcdserverpb.KV/Put");
  halfSent.write(put({ key }).subarray(0, 100_000));
  await expect.poll(() => memory.inputBytes).toBeGreaterThan(300_000);
  const unread = call(session, "/etcdserverpb.KV/Put").end(put({ key }));
  await expect.poll(() => memory.responses.usedBytes).toBeGreaterThan(200_000);
  for (const stream of [watching, halfSent, unread]) stream.close(constants.NGHTTP2_CANCEL);
  await expect.poll(() => [memory.inputBytes, memory.responses.usedBytes]).toEqual([0, 0]);
});

const readOneRequest: Handlers["watch"] = async ({ requests }) => void (await requests[Symbol.asyncIterator]().next());

test.each(["KV/Put", "Watch/Watch"])("drops queued messages once a %s call has completed", async (name) => {
  const { session } = await start({ watch: readOneRequest });
  const compressed = framed(gzipSync(new Uint8Array()));
  compressed[0] = 1;
  vi.mocked(decompress).mockClear();
  const stream = call(session, `/etcdserverpb.${name}`, { "grpc-encoding": "gzip" });
  expect((await readResult(stream.end(Buffer.concat(Array.from({ length: 200 }, () => compressed))))).code).toBe("0");
  await sleep(200);
  expect(vi.mocked(decompress).mock.calls.length).toBeLessThan(20);
});
