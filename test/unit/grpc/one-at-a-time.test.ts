import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import { connect, type AddressInfo } from "node:net";
import { once } from "node:events";
import { setImmediate as nextTurn } from "node:timers/promises";
import { expect, onTestFinished, test, vi } from "vitest";
import { oneAtATime } from "../../../server/grpc/one-at-a-time.ts";

const REQUESTS = 20_000;

test("requests that come without waiting are answered in their order, and read no faster than that", async () => {
  let [came, answered, waitingMax] = [0, 0, 0];
  const handler = oneAtATime((request, response) => {
    expect(request.url).toBe(`/${String(answered++)}`);
    response.end("ok");
  });
  const server = createServer((request, response) => {
    waitingMax = Math.max(waitingMax, ++came - answered);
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
  expect(answered).toBe(REQUESTS + 1);
  // What one packet holds.
  expect(waitingMax).toBeLessThan(5000);
});

test("a connection whose requests wait behind one that is never answered ends, five minutes after the last has begun", async () => {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  onTestFinished(() => void vi.useRealTimers());
  const asked: ServerResponse[] = [];
  const server = createServer(oneAtATime((_, response) => void asked.push(response)));
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close());
  const client = connect((server.address() as AddressInfo).port, "127.0.0.1").resume();
  client.write("GET / HTTP/1.1\r\nHost: a\r\n\r\n".repeat(3));
  const [{ socket }] = (await once(server, "request")) as [IncomingMessage];
  await nextTurn();
  vi.advanceTimersByTime(299_000);
  asked[0]?.end();
  while (asked.length < 2) await nextTurn();
  vi.advanceTimersByTime(299_000);
  expect(socket.destroyed).toBe(false);
  vi.advanceTimersByTime(1000);
  expect(socket.destroyed).toBe(true);
});
