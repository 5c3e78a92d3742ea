import { once } from "node:events";
import { connect, createServer } from "node:net";
import { text } from "node:stream/consumers";
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from "vitest";
import { httpServers } from "#/server/api/grpc/http1/http-servers.ts";
import { QUIET_MS } from "#/server/api/grpc/http1/http1-connections.ts";
import { strictGuard } from "#/test/support/harness/strict-guard.ts";

const GRACE_MS = 7000;
const REQUEST = "POST / HTTP/1.1\r\nHost: x\r\nContent-Length: 0\r\n\r\n";

beforeEach(() => void vi.useFakeTimers({ toFake: ["setTimeout", "setInterval", "clearTimeout", "clearInterval"] }));
afterEach(() => void vi.useRealTimers());

/** Connects one client. `send` resolves with the server's side of the response. */
async function setUp() {
  const responses = [];
  const { http1, http1Connections } = httpServers(strictGuard, (_, response) => void responses.push(response));
  const server = createServer((socket) => http1.emit("connection", socket)).listen(0, "127.0.0.1");
  await once(server, "listening");
  const client = connect(server.address().port, "127.0.0.1");
  const [socket] = await once(server, "connection");
  onTestFinished(() => {
    client.destroy();
    server.close();
  });
  const send = async (request = REQUEST) => {
    client.write(request);
    return (await once(http1, "request"))[1];
  };
  return { connections: http1Connections, client, socket, send, responses };
}

test("a running request gets its response, and the one that is queued behind it is not handled", async () => {
  const { connections, client, send, responses } = await setUp();
  const response = await send(REQUEST + REQUEST);
  const stopped = connections.stop(GRACE_MS);
  vi.advanceTimersByTime(GRACE_MS - 1);
  response.end("done");
  expect(await text(client)).toMatch(/Connection: close[^]*done$/);
  await stopped;
  expect(responses).toHaveLength(1);
});

test("a stop waits no longer than the grace period", async () => {
  const { connections, send, socket } = await setUp();
  await send();
  const stopped = connections.stop(GRACE_MS);
  vi.advanceTimersByTime(GRACE_MS);
  await stopped;
  expect(socket.writable).toBe(true);
});

test.each([
  [QUIET_MS - 1, true],
  [QUIET_MS, false],
])("a connection that has been idle for %i ms of a stop is open: %s", async (idleMs, isOpen) => {
  const { connections, send, socket } = await setUp();
  await once((await send()).end(), "close");
  void connections.stop(GRACE_MS);
  vi.advanceTimersByTime(idleMs);
  expect(socket.writable).toBe(isOpen);
});

test("a large response that has ended is sent whole to a slow client", async () => {
  const { connections, client, send } = await setUp();
  const body = "x".repeat(32 * 1024 * 1024);
  const response = (await send()).end(body);
  const stopped = connections.stop(GRACE_MS);
  vi.advanceTimersByTime(10 * QUIET_MS);
  const received = text(client);
  await once(response, "close");
  vi.advanceTimersByTime(2 * QUIET_MS);
  await stopped;
  expect((await received).endsWith(body)).toBe(true);
});
