import { once } from "node:events";
import type { ServerResponse } from "node:http";
import { connect, createServer, type AddressInfo } from "node:net";
import { text } from "node:stream/consumers";
import { expect, onTestFinished, test } from "vitest";
import { httpServers } from "#/server/api/grpc/http1/http-servers.ts";
import { SocketAccounts } from "#/server/api/grpc/listener/socket-accounts.ts";
import { strictGuard } from "#/test/support/harness/strict-guard.ts";
import { testMemory } from "#/test/unit/server/lib/memory/test-memory.ts";

const HEADER_BYTES = 100_000;

test("counts each pipelined request toward its connection's memory usage until the response is sent", async () => {
  const accounts = new SocketAccounts();
  const pendingResponses: ServerResponse[] = [];
  const { http1 } = httpServers(strictGuard, (_, response) => void pendingResponses.push(response), accounts);
  let arrived = 0;
  http1.on("request", () => arrived++);
  await once(http1.listen(0, "127.0.0.1"), "listening");
  const client = connect((http1.address() as AddressInfo).port, "127.0.0.1").resume();
  onTestFinished(() => {
    client.destroy();
    http1.close();
  });
  client.write(`GET / HTTP/1.1\r\nHost: a\r\nX: ${"x".repeat(HEADER_BYTES)}\r\n\r\n`.repeat(3));
  await expect.poll(() => arrived).toBe(3);
  for (const remaining of [2, 1, 0]) {
    await expect.poll(() => pendingResponses).toHaveLength(1);
    pendingResponses.pop()?.end();
    await expect.poll(() => Math.floor(accounts.memory.inputBytes / HEADER_BYTES)).toBe(remaining);
  }
});

/**
 * Sends requests, closes the sending side and returns the response bodies. The server waits for the half-close and then
 * responds to each request with its method.
 */
async function sendAndHalfClose(...methods: readonly string[]): Promise<readonly string[]> {
  const { http1 } = httpServers(strictGuard, async ({ socket, method }, response) => {
    if (!socket.readableEnded) await once(socket, "end");
    await new Promise(setImmediate);
    response.end(`<${String(method)}>`);
  });
  const server = createServer((socket) => http1.emit("connection", socket));
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close());
  const client = connect((server.address() as AddressInfo).port, "127.0.0.1");
  client.end(methods.map((method) => `${method} / HTTP/1.1\r\nHost: a\r\n\r\n`).join(""));
  return (await text(client)).match(/<\w+>/g) ?? [];
}

test.each([
  [["GET"], ["<GET>"]],
  [
    ["GET", "GET"],
    ["<GET>", "<GET>"],
  ],
  [["POST"], []],
  [["GET", "POST"], ["<GET>"]],
])("requests %j followed by a half-close get the responses %j", async (methods, responses) => {
  expect(await sendAndHalfClose(...methods)).toEqual(responses);
});

test("rejects a request with more than a few thousand headers", async () => {
  const { http1 } = httpServers(strictGuard, (_, response) => void response.end());
  await once(http1.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void http1.close());
  const client = connect((http1.address() as AddressInfo).port, "127.0.0.1").on("error", () => undefined);
  client.write(`GET / HTTP/1.0\r\n${"a:b\r\n".repeat(4200)}\r\n`);
  expect(String(await once(client, "data"))).toContain(" 431 ");
});

test.each([
  ["Content-Length: 100000", "x".repeat(100_000)],
  ["Transfer-Encoding: chunked", `186a0\r\n${"x".repeat(100_000)}\r\n0\r\n\r\n`],
])(
  "a body with %s is not read until the budget admits it, and its response ends the reservation",
  async (header, body) => {
    const accounts = new SocketAccounts(testMemory({ requestBytes: 1000 }).memory);
    const pendingResponses: ServerResponse[] = [];
    const { http1 } = httpServers(
      strictGuard,
      (request, response) => void request.resume().once("end", () => pendingResponses.push(response)),
      accounts,
    );
    await once(http1.listen(0, "127.0.0.1"), "listening");
    const clients = Array.from({ length: 3 }, () =>
      connect((http1.address() as AddressInfo).port, "127.0.0.1").resume(),
    );
    onTestFinished(() => {
      for (const client of clients) client.destroy();
      http1.close();
    });
    for (const client of clients) client.write(`POST / HTTP/1.1\r\nHost: a\r\n${header}\r\n\r\n${body}`);
    const counts = (): number[] => [pendingResponses.length, accounts.memory.requests.claims.size];
    await expect.poll(counts).toEqual([1, 2]);
    pendingResponses[0]?.end();
    await expect.poll(counts).toEqual([2, 1]);
  },
);
