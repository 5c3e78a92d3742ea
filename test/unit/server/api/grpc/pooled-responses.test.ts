import { once } from "node:events";
import { connect, type ClientHttp2Session } from "node:http2";
import { createServer, connect as connectTcp, type AddressInfo } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { expect, onTestFinished, test } from "vitest";
import { borrowBuffer } from "#/server/lib/base/buffer-pool.ts";
import { GrpcServer } from "#/server/api/grpc/grpc-server.ts";
import { SharedListener } from "#/server/api/grpc/listener/shared-listener.ts";
import { KV, type RangeRequest } from "#/server/lib/proto/gen/rpc_pb.js";
import { bindService, type Implementation } from "#/server/lib/rpc/service.ts";
import { strictGuard } from "#/test/support/harness/strict-guard.ts";
import { framed } from "./framed.ts";

const RESPONSE_BYTES = 70_000;
const WINDOW_BYTES = 2 ** 30;

/**
 * Starts a server that responds with the first byte of the key, repeated in a pooled buffer. Records each buffer in
 * `buffers`, and returns the server's port.
 */
async function start(buffers: Set<ArrayBufferLike>): Promise<number> {
  const encode = (request: unknown): Uint8Array => {
    const bytes = borrowBuffer(RESPONSE_BYTES).fill((request as RangeRequest).key[0] ?? 0);
    buffers.add(bytes.buffer);
    return bytes;
  };
  const echo = Object.fromEntries(KV.methods.map(({ localName }) => [localName, (request: unknown) => request]));
  const methods = bindService(KV, echo as unknown as Implementation<typeof KV>, {
    "/etcdserverpb.KV/Range": { encode },
  });
  const limits = {
    maxReceiveBytes: 1000,
    maxConcurrentStreams: 1000,
    keepaliveTimeMs: Infinity,
    keepaliveTimeoutMs: Infinity,
  };
  const server = new GrpcServer(methods, { ...limits, guard: strictGuard });
  const http2 = server.serve.bind(server);
  const listener = new SharedListener(
    {
      guard: strictGuard,
      http1: () => undefined,
      http2,
      onRejected: () => undefined,
    },
    undefined,
  );
  await listener.listen({ host: "127.0.0.1", port: 0 });
  onTestFinished(async () => {
    listener.stopAccepting();
    await server.stop(0);
  });
  return listener.port() ?? 0;
}

async function connectClient(port: number): Promise<ClientHttp2Session> {
  const settings = { initialWindowSize: WINDOW_BYTES };
  const session = connect(`http://127.0.0.1:${String(port)}`, { settings, maxSessionMemory: 1000 });
  session.on("error", () => undefined);
  onTestFinished(() => session.destroy());
  await once(session, "connect");
  session.setLocalWindowSize(WINDOW_BYTES);
  return session;
}

/** Starts a TCP proxy in front of `port`. The proxy holds back all responses until `open` is called. */
async function startBlockingProxy(port: number): Promise<{ readonly port: number; readonly open: () => void }> {
  const opened = Promise.withResolvers<void>();
  const server = createServer((downstream) => {
    const upstream = downstream.pipe(connectTcp(port, "127.0.0.1"));
    for (const socket of [downstream, upstream]) socket.on("error", () => undefined);
    void opened.promise.then(() => upstream.pipe(downstream));
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close());
  return { port: (server.address() as AddressInfo).port, open: opened.resolve };
}

async function getsCorrectResponse(session: ClientHttp2Session, fillByte: number): Promise<boolean> {
  const stream = session.request({
    ":method": "POST",
    ":path": "/etcdserverpb.KV/Range",
    "content-type": "application/grpc",
  });
  stream.end(framed(Uint8Array.of(0x0a, 1, fillByte)));
  return Buffer.concat(await stream.toArray())
    .subarray(5)
    .equals(Buffer.alloc(RESPONSE_BYTES, fillByte));
}

test("reuses the buffer of a sent response for the next one", async () => {
  const buffers = new Set<ArrayBufferLike>();
  const session = await connectClient(await start(buffers));
  for (let fillByte = 0; fillByte < 20; fillByte++) expect(await getsCorrectResponse(session, fillByte)).toBe(true);
  expect(buffers.size).toBeLessThanOrEqual(2);
});

test("does not overwrite a response that is still waiting on a full socket", async () => {
  const port = await start(new Set());
  const proxy = await startBlockingProxy(port);
  const [slow, quick] = [await connectClient(proxy.port), await connectClient(port)];
  const delayed: Promise<boolean>[] = [];
  // Send one request at a time, so that each response is passed to the socket in one piece until the socket is full.
  for (let i = 0; i < 200; i++) {
    delayed.push(getsCorrectResponse(slow, i));
    await sleep(1);
    expect(await Promise.all([254, 255].map((fillByte) => getsCorrectResponse(quick, fillByte)))).toEqual([true, true]);
  }
  proxy.open();
  expect(await Promise.all(delayed)).not.toContain(false);
}, 30_000);
