import { once } from "node:events";
import { constants, createServer, type ServerHttp2Stream } from "node:http2";
import { createServer as createTcpServer, connect, type AddressInfo, type Server, type Socket } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { expect, onTestFinished, test } from "vitest";
import { Client } from "#/server/client/client.ts";
import { methodCodec } from "#/server/client/calls.ts";
import { KV } from "#/server/lib/proto/gen/rpc_pb.js";
import { UpstreamChannel } from "#/server/api/proxy/upstream/upstream-channel.ts";
import { Code } from "#/server/lib/rpc/status.ts";

const PING_INTERVAL_MS = 20;
/** A timeout that even a slow machine does not reach. */
const LONG_MS = 60_000;

async function listen(server: Server): Promise<number> {
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close());
  return (server.address() as AddressInfo).port;
}

/** Starts a member that sends GOAWAY when the first call arrives. `called` resolves with that call. */
async function stoppingMember() {
  const server = createServer();
  const called = new Promise<ServerHttp2Stream>((resolve) => {
    server.once("stream", (stream) => {
      stream.on("error", () => undefined).resume();
      stream.session?.on("error", () => undefined).goaway(constants.NGHTTP2_NO_ERROR, stream.id);
      onTestFinished(() => stream.session?.destroy());
      resolve(stream);
    });
  });
  return { port: await listen(server), called };
}

/** Completes a call with an empty message. */
function respond(stream: ServerHttp2Stream): void {
  if (stream.destroyed) return;
  stream.respond({ ":status": 200, "content-type": "application/grpc" }, { waitForTrailers: true });
  stream.once("wantTrailers", () => stream.sendTrailers({ "grpc-status": "0" }));
  stream.end(Buffer.alloc(5));
}

function putWithClient(port: number, pingTimeoutMs: number): Promise<unknown> {
  const keepalive = { timeMs: PING_INTERVAL_MS, timeoutMs: pingTimeoutMs };
  const client = new Client({ endpoints: [`127.0.0.1:${String(port)}`], keepalive });
  onTestFinished(() => client.close());
  return client.kv.put({}, { timeoutMs: LONG_MS });
}

function putWithProxy(port: number, pingTimeoutMs: number): Promise<unknown> {
  const settings = { tls: undefined, keepaliveTimeMs: PING_INTERVAL_MS, keepaliveTimeoutMs: pingTimeoutMs };
  const channel = new UpstreamChannel(`127.0.0.1:${String(port)}`, settings);
  onTestFinished(() => channel.close());
  const { path, encode, decode } = methodCodec(KV.method.put);
  return new Promise((resolve, reject) => {
    channel.grpc.makeUnaryRequest(path, encode, decode, {}, (error, response) =>
      error ? reject(error) : resolve(response),
    );
  });
}

const CALLERS = [
  ["client", putWithClient],
  ["proxy", putWithProxy],
] as const;

test.each(CALLERS)("an open call of the %s finishes after a GOAWAY, although pings are due", async (_, put) => {
  const { port, called } = await stoppingMember();
  void called.then((stream) => sleep(10 * PING_INTERVAL_MS).then(() => respond(stream)));
  expect(await put(port, LONG_MS)).toMatchObject({ $typeName: "etcdserverpb.PutResponse" });
});

test.each(CALLERS)("an open call of the %s fails if the member goes silent after its GOAWAY", async (_, put) => {
  const { port, called } = await stoppingMember();
  const links: (readonly [client: Socket, member: Socket])[] = [];
  const link = createTcpServer((client) => {
    const member = connect(port, "127.0.0.1");
    for (const socket of [client, member]) {
      socket.on("error", () => undefined);
      onTestFinished(() => void socket.destroy());
    }
    client.pipe(member).pipe(client);
    links.push([client, member]);
  });
  // The GOAWAY still reaches the client, and nothing reaches the member.
  void called.then(() => links.map(([client, member]) => client.unpipe(member)));
  await expect(put(await listen(link), 1000)).rejects.toMatchObject({ code: Code.UNAVAILABLE });
});
