import { createServer, type ServerResponse } from "node:http";
import { connect, type AddressInfo } from "node:net";
import { once } from "node:events";
import { setImmediate as nextIteration } from "node:timers/promises";
import { expect, onTestFinished, test, vi } from "vitest";
import { serializeRequests } from "#/server/api/grpc/http1/serialize-requests.ts";

const REQUESTS = 20_000;

test("handles pipelined requests in order and reads them no faster than it responds", async () => {
  let [received, handled, maxQueued] = [0, 0, 0];
  const handler = serializeRequests((request, response) => {
    expect(request.url).toBe(`/${String(handled++)}`);
    response.end("ok");
  });
  const server = createServer((request, response) => {
    maxQueued = Math.max(maxQueued, ++received - handled);
    handler(request, response);
  });
  server.listen(0, "127.0.0.1");
  await once(server, "listening");
  const client = connect((server.address() as AddressInfo).port, "127.0.0.1");
  onTestFinished(() => {
    client.destroy();
    server.close();
  });
  client.resume();
  client.write(Array.from({ length: REQUESTS }, (_, i) => `GET /${String(i)} HTTP/1.1\r\nHost: a\r\n\r\n`).join(""));
  client.write("GET /20000 HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n");
  await once(client, "close");
  expect(handled).toBe(REQUESTS + 1);
  // The queue is bounded by the number of requests in one packet.
  expect(maxQueued).toBeLessThan(5000);
});

const STALL_TIMEOUT_MS = 5 * 60 * 1000;

/**
 * Returns the pending response to a request that has `waiting` more requests queued behind it. Installs fake timers.
 */
async function firstPipelinedResponse(waiting: number): Promise<ServerResponse> {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  onTestFinished(() => void vi.useRealTimers());
  const first = Promise.withResolvers<ServerResponse>();
  const server = createServer(serializeRequests((_, response) => first.resolve(response)));
  await once(server.listen(0, "127.0.0.1"), "listening");
  const client = connect((server.address() as AddressInfo).port, "127.0.0.1").resume();
  onTestFinished(() => {
    client.destroy();
    server.close();
  });
  client.write("GET / HTTP/1.1\r\nHost: a\r\n\r\n".repeat(1 + waiting));
  await first.promise;
  await nextIteration();
  return first.promise;
}

test("closes a paused connection after nothing has been sent on it for five minutes", async () => {
  const response = await firstPipelinedResponse(100);
  await new Promise((resolve) => response.write("more", resolve));
  vi.advanceTimersByTime(2 * STALL_TIMEOUT_MS - 1);
  expect(response.req.socket.destroyed).toBe(false);
  vi.advanceTimersByTime(1);
  expect(response.req.socket.destroyed).toBe(true);
});

test("lets a request, such as one for a lock, wait indefinitely if its connection is not paused", async () => {
  const response = await firstPipelinedResponse(1);
  vi.advanceTimersByTime(10 * STALL_TIMEOUT_MS);
  expect(response.req.socket.destroyed).toBe(false);
});
