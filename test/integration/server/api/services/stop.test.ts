import { once } from "node:events";
import { Agent, request } from "node:http";
import { connect } from "node:http2";
import { createServer } from "node:net";
import { text } from "node:stream/consumers";
import { expect, onTestFinished, test } from "vitest";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import { createCluster } from "#/test/support/members/start-members.ts";
import { freePorts } from "#/test/support/network/free-ports.ts";

const PUT = JSON.stringify({ key: btoa("k"), value: btoa("v") });
const WATCH = JSON.stringify({ create_request: { key: btoa("quiet") } });

function start(flags, size = 1) {
  return createCluster({ binary: serverBinary("kvorum"), size, flags });
}

async function responseOf(outgoing) {
  const [response] = await once(outgoing, "response");
  return { status: response.statusCode, connection: response.headers.connection, body: await text(response) };
}

test.each([0, 2])("a stopping member with %i I/O threads is unready, and finishes JSON calls", async (threads) => {
  const [httpUrl, metricsUrl] = (await freePorts(2)).map((port) => `http://127.0.0.1:${port}`);
  const urls = [`--listen-client-http-urls=${httpUrl}`, `--listen-metrics-urls=${metricsUrl}`];
  const cluster = await start([...urls, `--io-threads=${threads}`]);
  await cluster.start();
  const member = cluster.member(0);
  const agent = new Agent({ keepAlive: true });
  const probe = (path) => responseOf(request(metricsUrl + path, { agent }).end());
  expect(await probe("/readyz")).toMatchObject({ status: 200 });

  // Both puts have reached the member, and wait for the rest of their bodies.
  const headers = { expect: "100-continue" };
  const http1Put = request(`${httpUrl}/v3/kv/put`, { method: "POST", agent, headers });
  await once(http1Put, "continue");
  const session = connect(httpUrl);
  onTestFinished(() => session.destroy());
  const post = (path) => session.request({ ":method": "POST", ":path": path });
  const [http2Put, http2Watch] = [post("/v3/kv/put"), post("/v3/watch").end(WATCH)];
  await once(http2Watch, "response");
  const [http1Watch] = await once(request(`${httpUrl}/v3/watch`, { method: "POST", agent }).end(WATCH), "response");
  const webSocket = new WebSocket(`${httpUrl.replace("http", "ws")}/v3/watch`);
  await once(webSocket, "open");
  webSocket.send(WATCH);
  await once(webSocket, "message");
  const webSocketEnd = once(webSocket, "message").then(([{ data }]) => data);

  const stopped = member.stop();
  const ends = await Promise.all([text(http1Watch), text(http2Watch), webSocketEnd]);
  expect(ends).toEqual(Array(3).fill(expect.stringContaining("etcdserver: server stopped")));
  const probes = [await probe("/readyz?exclude=linearizable_read"), await probe("/health"), await probe("/livez")];
  expect(probes.map(({ status }) => status)).toEqual([503, 503, 200]);
  expect(await responseOf(http1Put.end(PUT))).toMatchObject({ status: 200, connection: "close" });
  expect(JSON.parse(await text(http2Put.end(PUT)))).toMatchObject({ header: { revision: "3" } });
  await stopped;
  expect(member.exit).toBe("SIGTERM");
});

test("a member handles the signal during its start, as process 1 of a container must", async () => {
  const cluster = await start([], 2);
  const silentPeer = createServer().listen(Number(new URL(cluster.member(1).peerUrl).port), "127.0.0.1");
  onTestFinished(() => void silentPeer.close());
  const member = cluster.member(0);
  member.start();
  await once(silentPeer, "connection");
  await member.stop();
  expect([member.exit, member.lineWith("received signal")]).toEqual(["SIGTERM", expect.any(String)]);
});
