import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { connect } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect as connectTls } from "node:tls";
import { afterAll, describe, expect, onTestFinished, test, vi } from "vitest";
import { SharedListener } from "#/server/api/grpc/listener/shared-listener.ts";
import { SocketAccounts } from "#/server/api/grpc/listener/socket-accounts.ts";
import { ServerTls } from "#/server/security/tls/tls-files.ts";
import { IoThread } from "#/server/process/io-threads/io-thread.ts";
import { isSecure } from "#/server/lib/rpc/tls-peer.ts";
import { strictGuard } from "#/test/support/harness/strict-guard.ts";
import { silentLogger } from "#/test/support/network/peer-member.ts";
import { TestCA } from "#/test/support/tls/certificates.ts";

const folder = mkdtempSync(join(tmpdir(), "io-thread-worker-"));
afterAll(() => rmSync(folder, { recursive: true }));
const ca = await TestCA.make(folder, "ca");
const tls = new ServerTls(await ca.issue("server", ["127.0.0.1"]), silentLogger);
const [accounts, recordBug, onRejected] = [new SocketAccounts(), vi.fn(), () => undefined];
const guard = { recordBug };
const thread = new IoThread({ name: "io-0", tls, accounts, guard, onRejected, onFatal: expect.unreachable });

const respondWith = (protocol) => (socket) => socket.end(`${protocol} over ${isSecure(socket) ? "TLS" : "TCP"}`);

/** Opens a port that tells each client how it was served. */
async function listen(security, hasThread) {
  const listener = new SharedListener(
    { guard: strictGuard, accounts, http1: respondWith("http1"), http2: respondWith("http2"), onRejected },
    security === "plain" ? undefined : tls,
    {
      acceptsPlaintext: security === "both",
      delegate: hasThread ? (socket) => thread.delegate(socket, security) : undefined,
    },
  );
  await listener.listen({ host: "127.0.0.1", port: 0 });
  onTestFinished(() => {
    listener.stopAccepting();
    listener.destroyConnections();
  });
  return { host: "127.0.0.1", port: listener.port() };
}

const secureClient = (target) => connectTls({ ...target, ca: readFileSync(ca.caFile) });

/** Resolves with what the port has sent, or with "refused" if the connection ends without a response. */
async function responseTo(client, request = "GET / HTTP/1.1\r\n") {
  client.on("error", () => undefined).write(request);
  const closed = new Promise((resolve) => client.once("close", () => resolve("refused")));
  const response = await Promise.race([once(client, "data").then(String, () => "refused"), closed]);
  client.destroy();
  return response;
}

describe.each([
  ["without an I/O thread", false],
  ["with an I/O thread", true],
])("%s", (_, hasThread) => {
  test.each([
    ["tls", ["http1 over TLS", "http2 over TLS", "refused", "refused"]],
    ["both", ["http1 over TLS", "http2 over TLS", "http1 over TCP", "http2 over TCP"]],
    ["plain", ["refused", "refused", "http1 over TCP", "http2 over TCP"]],
  ])("a port of the kind `%s` serves only the clients that its URLs admit", async (security, expected) => {
    const target = await listen(security, hasThread);
    const responses = [secureClient, connect].flatMap((dial) =>
      ["GET / HTTP/1.1\r\n", "PRI * HTTP/2.0\r\n"].map((request) => responseTo(dial(target), request)),
    );
    expect(await Promise.all(responses)).toEqual(expected);
    expect(recordBug).not.toHaveBeenCalled();
  });
});

test("a bug in a thread closes only its connection, and is reported to the main thread", async () => {
  onTestFinished(() => recordBug.mockClear());
  const target = await listen("tls", true);
  thread.channel.sendMessage({ type: "material", material: { ca: 1 } });
  expect(await responseTo(secureClient(target))).toBe("refused");
  thread.channel.sendMessage({ type: "material", material: tls.freshMaterial() });
  expect(await responseTo(secureClient(target))).toBe("http1 over TLS");
  expect(recordBug.mock.calls).toMatchObject([
    [{ work: expect.stringContaining("connection from 127.0.0.1:"), stack: expect.stringContaining("TypeError") }],
  ]);
});

test("a running thread responds to a ping, and has been busy for a part of the process's uptime", async () => {
  await expect.poll(() => thread.ping.isResponsive()).toBe(true);
  expect(thread.busySeconds).toBeGreaterThan(0);
  expect(thread.busySeconds).toBeLessThan(process.uptime());
});
