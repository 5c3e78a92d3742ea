import { randomBytes } from "node:crypto";
import { connect, Socket } from "node:net";
import { text as readText } from "node:stream/consumers";
import { setImmediate as nextIteration, setTimeout } from "node:timers/promises";
import { expect, onTestFinished, test } from "vitest";
import { peekFirstBytes } from "#/server/api/grpc/listener/first-bytes.ts";
import { httpServers } from "#/server/api/grpc/http1/http-servers.ts";
import { SharedListener } from "#/server/api/grpc/listener/shared-listener.ts";
import { strictGuard } from "#/test/support/harness/strict-guard.ts";

test.each([
  ["POST / HTTP/1.1\r\n", "http1"],
  ["PRI * HTTP/2.0\r\n", "http2"],
  ["GET / HTTP/1.1\r\n", "http1"],
])("detects the protocol of %j even if it arrives byte by byte", async (text, expected) => {
  const served = Promise.withResolvers<string>();
  const handlerFor = (protocol: string) => (socket: Socket) => {
    socket.once("data", (first) => served.resolve(`${protocol} ${first.toString()}`));
    onTestFinished(() => void socket.destroy());
  };
  const protocols = {
    guard: strictGuard,
    http1: handlerFor("http1"),
    http2: handlerFor("http2"),
    onRejected: () => undefined,
  };
  const listener = new SharedListener(protocols, undefined);
  await listener.listen({ host: "127.0.0.1", port: 0 });
  onTestFinished(() => listener.stopAccepting());
  const client = connect(listener.port(), "127.0.0.1").setNoDelay(true);
  onTestFinished(() => void client.destroy());
  for (const character of text) {
    client.write(character);
    await setTimeout(2);
  }
  expect(await served.promise).toMatch(new RegExp(`^${expected} ${text.slice(0, 1)}`));
});

test("spreads connections that send data simultaneously over several event-loop iterations", async () => {
  const served: Socket[] = [];
  let [acceptedInIteration, maxPerIteration] = [0, 0];
  const accept = (socket: Socket): void => {
    served.push(socket);
    if (acceptedInIteration === 0) setImmediate(() => (acceptedInIteration = 0));
    maxPerIteration = Math.max(maxPerIteration, ++acceptedInIteration);
  };
  const listener = new SharedListener(
    { guard: strictGuard, http1: accept, http2: accept, onRejected: () => undefined },
    undefined,
  );
  await listener.listen({ host: "127.0.0.1", port: 0 });
  const clients = Array.from({ length: 100 }, () => connect(listener.port(), "127.0.0.1").on("error", () => undefined));
  onTestFinished(() => {
    listener.stopAccepting();
    listener.destroyConnections();
  });
  await setTimeout(200);
  for (const client of clients) client.write("GET");
  await expect.poll(() => served.length).toBe(100);
  expect(maxPerIteration).toBeLessThanOrEqual(32);
});

test("peeks at first bytes that arrive in two chunks", async () => {
  const socket = new Socket();
  onTestFinished(() => void socket.destroy());
  const first = peekFirstBytes(socket, ({ length }) => length > 1);
  for (const chunk of ["P", "OST"]) socket.push(chunk);
  expect(String(await first)).toBe("POST");
});

test.each([5000, 100_000, 700_000])(
  "preserves a body of %i bytes that arrives while its connection is queued",
  async (bytes) => {
    const { http1 } = httpServers(strictGuard, async (request, response) => void response.end(await readText(request)));
    const accept = (socket: Socket): void => void http1.emit("connection", socket);
    const listener = new SharedListener(
      { guard: strictGuard, http1: accept, http2: accept, onRejected: () => undefined },
      undefined,
    );
    await listener.listen({ host: "127.0.0.1", port: 0 });
    onTestFinished(() => listener.stopAccepting());
    const body = randomBytes(bytes / 2).toString("hex");
    const isEchoed = async (): Promise<boolean> => {
      const client = connect(listener.port(), "127.0.0.1").setNoDelay(true);
      await setTimeout(50);
      client.write(`POST / HTTP/1.1\r\nHost: a\r\nConnection: close\r\nContent-Length: ${String(bytes)}\r\n\r\n`);
      await nextIteration();
      client.write(body);
      return (await readText(client)).endsWith(body);
    };
    expect(await Promise.all(Array.from({ length: 40 }, isEchoed))).not.toContain(false);
  },
);
