import { once } from "node:events";
import { request as requestHttp1 } from "node:http";
import { connect, type ClientHttp2Session, type ClientHttp2Stream, type IncomingHttpHeaders } from "node:http2";
import { json } from "node:stream/consumers";
import { gzipSync } from "node:zlib";
import { expect, test } from "vitest";
import { messagePrefix, PREFIX_BYTES } from "#/server/api/grpc/message-reader.ts";
import { KV, Lease, Watch } from "#/server/lib/proto/gen/rpc_pb.js";
import { startProxy } from "#/test/support/members/running-proxy.ts";
import { EtcdClient } from "#/test/support/clients/etcd-client.ts";
import { atEnd } from "#/test/support/harness/lifetime.ts";
import type { ClusterMember } from "#/test/support/members/cluster.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import { startCluster } from "#/test/support/members/start-members.ts";
import { GreedyHost, type RawCall, rawCall } from "#/test/support/network/greedy-host.ts";
import { KEY, MEGABYTE } from "./greedy-clients.ts";
import { reportedMemoryLimit } from "#/test/support/processes/reported-memory-limit.ts";

/** The election timeout extends the timeout of a write, which a busy machine would otherwise reach. */
const FLAGS = ["--max-txn-ops=2000", "--election-timeout=20000"];
const TIMEOUT_MS = 200_000;
const VALUE = Buffer.alloc(MEGABYTE, "x");
const PUT = rawCall(KV.method.put, { key: KEY, value: VALUE });
const JSON_PUT = Buffer.from(JSON.stringify({ key: KEY.toString("base64"), value: VALUE.toString("base64") }));

async function startMember(): Promise<ClusterMember> {
  const cluster = await startCluster({
    binary: serverBinary("kvorum"),
    size: 1,
    flags: FLAGS,
    wrapper: () => reportedMemoryLimit(512),
  });
  return cluster.member(0);
}

function openSession(url: string): ClientHttp2Session {
  const session = connect(url, { maxSessionMemory: 10_000, peerMaxConcurrentStreams: 10_000 });
  atEnd(() => session.destroy());
  return session.on("error", () => undefined);
}

function openCall(session: ClientHttp2Session, path: string, headers: IncomingHttpHeaders = {}): ClientHttp2Stream {
  const stream = session.request({ ":method": "POST", ":path": path, "content-type": "application/grpc", ...headers });
  return stream.on("error", () => undefined);
}

/** Makes a unary call, and fails unless its status is OK. */
async function call(session: ClientHttp2Session, { path, body }: RawCall, headers?: IncomingHttpHeaders) {
  const stream = openCall(session, path, headers).resume().end(body);
  let received: IncomingHttpHeaders = {};
  for (const event of ["response", "trailers"]) stream.on(event, (fields: IncomingHttpHeaders) => (received = fields));
  await once(stream, "close");
  expect(received["grpc-status"], String(received["grpc-message"])).toBe("0");
}

function times(count: number, run: () => Promise<unknown>): Promise<unknown[]> {
  return Promise.all(Array.from({ length: count }, run));
}

function onOneConnection(count: number, request: RawCall, headers?: IncomingHttpHeaders): Load {
  return async (url) => {
    const session = openSession(url);
    return times(count, () => call(session, request, headers));
  };
}

function overHttp1(headers: IncomingHttpHeaders): Load {
  return (url) =>
    times(200, async () => {
      const request = requestHttp1(`${url}/v3/kv/put`, { method: "POST", agent: false, headers }).end(JSON_PUT);
      const [response] = await once(request, "response");
      expect(await json(response as NodeJS.ReadableStream)).toHaveProperty("header");
    });
}

function overHttp2(headers: IncomingHttpHeaders): Load {
  return async (url) => {
    const session = openSession(url);
    return times(200, async () => {
      const stream = session.request({ ":method": "POST", ":path": "/v3/kv/put", ...headers }).end(JSON_PUT);
      expect(await json(stream)).toHaveProperty("header");
    });
  };
}

function transaction(operations: number, valueBytes: number): RawCall {
  const success = Array.from({ length: operations }, (_, index) => {
    const value = { key: Buffer.from(String(index)), value: VALUE.subarray(0, valueBytes) };
    return { request: { case: "requestPut", value } } as const;
  });
  return rawCall(KV.method.txn, { success });
}

function compressed({ path, body }: RawCall): RawCall {
  const message = gzipSync(body.subarray(PREFIX_BYTES));
  return { path, body: Buffer.concat([Buffer.of(1), messagePrefix(message.length).subarray(1), message]) };
}

type Load = (url: string) => Promise<readonly unknown[]>;

const LOADS: Readonly<Record<string, Load>> = {
  "3,000 puts of 60 KB on one connection": onOneConnection(
    3000,
    rawCall(KV.method.put, { key: KEY, value: VALUE.subarray(0, 60_000) }),
  ),
  "200 puts of 1 MB, each on its own connection": (url) => times(200, () => call(openSession(url), PUT)),
  "200 compressed puts of 1 MB": onOneConnection(200, compressed(PUT), { "grpc-encoding": "gzip" }),
  "200 transactions of 1 MB": onOneConnection(200, transaction(100, 10_000)),
  "250 transactions of 2,000 empty puts": onOneConnection(250, transaction(2000, 0)),
  "200 JSON puts of 1 MB over HTTP/1.1": overHttp1({ "content-length": String(JSON_PUT.length) }),
  "200 chunked JSON puts of 1 MB": overHttp1({ "transfer-encoding": "chunked" }),
  "200 JSON puts of 1 MB over HTTP/2": overHttp2({ "content-length": String(JSON_PUT.length) }),
  "200 JSON puts of 1 MB over HTTP/2 without a length": overHttp2({}),
  "200 JSON puts of 1 MB over WebSockets": (url) =>
    times(200, async () => {
      const socket = new WebSocket(`${url.replace("http", "ws")}/v3/kv/put?method=POST`);
      await once(socket, "open");
      socket.send(JSON_PUT);
      const [event] = await Promise.race([once(socket, "message"), once(socket, "close")]);
      expect((event as MessageEvent).data).toContain(`"header"`);
    }),
  async "200 puts of 1 MB through the gRPC proxy"(url) {
    const proxy = await startProxy("kvorum", "grpc-proxy", [url]);
    return onOneConnection(200, PUT)(`http://${proxy.address}`);
  },
};

test("200 puts of 1 MB on one connection succeed, while its lease renewals and its watch are served", async () => {
  const member = await startMember();
  const { ID } = await member.client.call(Lease.method.leaseGrant, { TTL: 600n }, TIMEOUT_MS);
  const renewal = rawCall(Lease.method.leaseKeepAlive, { ID });
  const value = { key: Buffer.from("other") };
  const watch = rawCall(Watch.method.watch, { requestUnion: { case: "createRequest", value } });
  const session = openSession(member.clientUrl);
  const [renewals, events] = [openCall(session, renewal.path), openCall(session, watch.path)];
  events.write(watch.body);
  await once(events, "data");

  let finished = 0;
  const puts = times(200, () => call(session, PUT).then(() => finished++));
  const others = async (): Promise<number> => {
    await expect.poll(() => finished, { interval: 5 }).toBeGreaterThan(0);
    // These renewals exceed the smaller window of a connection whose requests wait.
    renewals.write(Buffer.concat(Array.from({ length: 500 }, () => renewal.body)));
    await Promise.all([once(renewals, "data"), once(events, "data"), call(session, rawCall(KV.method.put, value))]);
    return finished;
  };
  expect((await Promise.all([puts, others()]))[1]).toBeLessThan(200);
});

test("a connection that has sent a large request may send more without waiting for a round trip", async () => {
  const session = openSession((await startMember()).clientUrl);
  await call(session, rawCall(KV.method.put, { key: KEY }));
  expect(session.remoteSettings.initialWindowSize).toBe(64 * 1024);
  await call(session, PUT);
  expect(session.remoteSettings.initialWindowSize).toBe(256 * 1024);
  expect(session.state.remoteWindowSize).toBeGreaterThan(2 * MEGABYTE);
  await times(20, () => call(session, PUT));
});

test.each(Object.entries(LOADS))("%s all succeed with 512 MiB", async (_, applyLoad) => {
  const member = await startMember();
  await applyLoad(member.clientUrl);
  expect(member.lineWith("client memory limit exceeded")).toBeUndefined();
});

test.each(["127.0.0.1", "127.0.0.2"])("requests that %s announces and never sends block no other", async (address) => {
  const member = await startMember();
  const host = new GreedyHost(member.clientUrl, address);
  atEnd(() => host.disconnect());
  host.call(300, 10, { path: PUT.path, body: PUT.body.subarray(0, 100) });
  await member.client.status(TIMEOUT_MS);
  const client = new EtcdClient(member.clientUrl);
  atEnd(() => client.close());
  // Behind all those requests, a put would wait for minutes.
  for (let count = 0; count < 3; count++) await client.call(KV.method.put, { key: KEY, value: VALUE }, 20_000);
  expect((await client.range({ key: KEY, countOnly: true })).count).toBe(1n);
});
