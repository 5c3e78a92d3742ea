import { connect, constants, type ClientHttp2Session, type ClientHttp2Stream } from "node:http2";
import { once } from "node:events";
import { onTestFinished, expect, test } from "vitest";
import { serveHealth } from "#/test/support/network/health-server.ts";

/** A gRPC frame with an empty message. */
const EMPTY_MESSAGE = Buffer.alloc(5);

async function openSession(): Promise<ClientHttp2Session> {
  const session = connect(`http://127.0.0.1:${String(await serveHealth({}))}`);
  session.on("error", () => undefined);
  onTestFinished(() => session.destroy());
  await once(session, "connect");
  return session;
}

function startHealthCheck(session: ClientHttp2Session, headers = {}): ClientHttp2Stream {
  const path = "/grpc.health.v1.Health/Check";
  const defaultHeaders = { ":method": "POST", ":path": path, "content-type": "application/grpc", te: "trailers" };
  const stream = session.request({ ...defaultHeaders, ...headers });
  stream.on("error", () => undefined);
  stream.end(EMPTY_MESSAGE);
  return stream;
}

async function readStatus(stream: ClientHttp2Stream): Promise<unknown> {
  const [trailers] = (await once(stream.resume(), "trailers")) as [Record<string, string>];
  return trailers["grpc-status"];
}

test("a connection stays open after its client cancels thousands of calls", async () => {
  const session = await openSession();
  let isClosed = false;
  session.on("goaway", () => (isClosed = true)).on("close", () => (isClosed = true));
  for (let round = 0; round < 300; round++) {
    const calls = Array.from({ length: 10 }, () => startHealthCheck(session));
    for (const call of calls) call.close(constants.NGHTTP2_CANCEL);
    await Promise.all(calls.map((call) => once(call, "close")));
  }
  expect(await readStatus(startHealthCheck(session))).toBe("0");
  expect(isClosed).toBe(false);
});

test("a deadline of one month does not overflow the timer and expire immediately", async () => {
  expect(await readStatus(startHealthCheck(await openSession(), { "grpc-timeout": "720H" }))).toBe("0");
});
