import { randomBytes } from "node:crypto";
import dns from "node:dns";
import { connect, createServer, type AddressInfo, type Socket } from "node:net";
import { once } from "node:events";
import { networkInterfaces } from "node:os";
import { Duplex } from "node:stream";
import { buffer } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { expect, onTestFinished, test, vi } from "vitest";
import { seededRandom } from "#/server/lib/base/prng.ts";
import type { Logger } from "#/server/lib/ports/logger.ts";
import type { Remote } from "#/server/api/proxy/tcp/remote-picker.ts";
import { DIAL_TIMEOUT_MS, Link } from "#/server/api/proxy/tcp/link.ts";
import { PROBE_INTERVAL_MS } from "#/server/api/proxy/tcp/silence-monitor.ts";
import { TcpGateway } from "#/server/api/proxy/tcp/tcp-gateway.ts";
import { ManualClock } from "#/test/support/time/manual-clock.ts";
import { recordingGuard } from "#/test/support/harness/strict-guard.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";

/**
 * Starts a fake member. When a client half-closes, the member responds with its own name and the data that it received.
 */
async function startMember(name: string, port = 0): Promise<Remote & { readonly stop: () => Promise<void> }> {
  const server = createServer({ allowHalfOpen: true }, (socket) => {
    let received = "";
    socket.on("error", () => {});
    socket.on("data", (piece) => (received += String(piece)));
    socket.on("end", () => socket.end(`${name} heard ${received}`));
  });
  await new Promise<void>((resolve) => server.listen(port, "127.0.0.1", resolve));
  const stop = (): Promise<void> => new Promise((resolve) => server.close(() => resolve()));
  // The server's close completes only after the gateway has closed its probes.
  onTestFinished(() => void stop());
  return { host: "127.0.0.1", port: (server.address() as AddressInfo).port, priority: 0, weight: 0, stop };
}

async function startGateway(
  remotes: readonly Remote[],
  { random = seededRandom(1), host = "127.0.0.1", silenceTimeoutMs = undefined as number | undefined } = {},
) {
  const lines: string[] = [];
  const bugs: unknown[] = [];
  const record = (message: string, fields: Readonly<Record<string, unknown>> = {}): void => {
    const { address } = fields;
    lines.push(typeof address === "string" ? `${message} ${address}` : message);
  };
  const logger: Logger = { debug: record, info: record, warn: record, error: record };
  const clock = new ManualClock();
  const guard = recordingGuard(bugs);
  const options = { remotes, retryDelayMs: 1000, maxConnections: 100, guard, logger, clock, random };
  const tcpGateway = new TcpGateway({ ...options, silenceTimeoutMs });
  const port = await tcpGateway.listen({ host, port: 0 });
  onTestFinished(() => tcpGateway.close());
  return { port, clock, lines, bugs, tcpGateway };
}

/** Sends a message and returns the response, which is empty if the connection was dropped. */
function send(port: number, message: string): Promise<string> {
  return new Promise((resolve) => {
    const socket = connect({ host: "127.0.0.1", port, allowHalfOpen: true });
    let response = "";
    socket.on("error", () => {});
    socket.on("data", (piece) => (response += String(piece)));
    socket.on("close", () => resolve(response));
    socket.end(message);
  });
}

test("distributes connections round-robin and supports half-close", async () => {
  const { port, lines } = await startGateway([await startMember("a"), await startMember("b")]);
  expect([await send(port, "1"), await send(port, "2"), await send(port, "3")]).toEqual([
    "a heard 1",
    "b heard 2",
    "a heard 3",
  ]);
  expect(lines).toEqual(["ready to proxy client requests"]);
});

test("skips an unreachable member, retries it after each delay, and uses it again once it accepts connections", async () => {
  const stopped = await startMember("gone");
  await stopped.stop();
  const { port, clock, lines } = await startGateway([stopped, await startMember("b")]);
  expect([await send(port, "1"), await send(port, "2")]).toEqual(["b heard 1", "b heard 2"]);
  const address = `127.0.0.1:${String(stopped.port)}`;
  expect(lines.slice(1)).toEqual([`deactivated endpoint ${address}`]);
  clock.advance(1000);
  await waitUntil("the second failure is logged", () => (lines.length === 3 ? true : undefined));
  expect(lines[2]).toBe(`failed to activate endpoint (stay inactive for another interval) ${address}`);
  await startMember("back", stopped.port);
  clock.advance(1000);
  await waitUntil("the endpoint is reactivated", () => (lines.length === 4 ? true : undefined));
  expect(lines[3]).toBe(`activated ${address}`);
  const responses = [await send(port, "3"), await send(port, "4")];
  expect(new Set(responses.map((response) => response.split(" ")[0]))).toEqual(new Set(["b", "back"]));
});

test("disconnects a client if no member is reachable", async () => {
  const stopped = await startMember("gone");
  await stopped.stop();
  const { port } = await startGateway([stopped]);
  expect(await send(port, "1")).toBe("");
});

test("an internal error while serving one client disconnects only that client", async () => {
  let isBroken = true;
  const random = {
    below: (): number => {
      if (isBroken) throw new Error("a bug");
      return 0;
    },
  };
  const { port, bugs } = await startGateway([{ ...(await startMember("a")), weight: 1 }], { random });
  expect(await send(port, "1")).toBe("");
  isBroken = false;
  expect(await send(port, "2")).toBe("a heard 2");
  expect(bugs).toEqual([new Error("a bug")]);
});

test("a member that neither accepts nor refuses a connection is skipped after the dial timeout", async () => {
  const member = await startMember("b");
  const { port, clock } = await startGateway([
    { ...member, host: "silent.test" },
    { ...member, priority: 1 },
  ]);
  // A lookup that never ends leaves the socket connecting, as a dead node does.
  const lookup = vi.spyOn(dns, "lookup").mockImplementation(() => undefined);
  onTestFinished(() => lookup.mockRestore());
  const response = send(port, "hello");
  await waitUntil("the gateway dials", () => lookup.mock.calls.length > 0 || undefined);
  clock.advance(DIAL_TIMEOUT_MS);
  expect(await response).toBe("b heard hello");
});

test("a gateway on 0.0.0.0 accepts connections on every loopback address", async () => {
  const { port } = await startGateway([await startMember("a")], { host: "0.0.0.0" });
  const loopbacks = Object.values(networkInterfaces())
    .flat()
    .filter(({ address }) => ["127.0.0.1", "::1"].includes(address));
  for (const { address } of loopbacks) {
    const [reply] = await once(connect(port, address).end("hello"), "data");
    expect(String(reply)).toBe("a heard hello");
  }
});

test("a slow client gets every byte in order, and holds the member back", async () => {
  const sent = randomBytes(32 * 1024 * 1024);
  const server = createServer().listen(0, "127.0.0.1");
  onTestFinished(() => void server.close());
  await once(server, "listening");
  const { port } = await startGateway([{ host: "127.0.0.1", port: server.address().port, priority: 0, weight: 0 }]);
  const client = connect(port, "127.0.0.1");
  const [member] = await once(server, "connection");
  member.end(sent);
  await sleep(500);
  expect(member.writableFinished).toBe(false);
  expect((await buffer(client)).equals(sent)).toBe(true);
});

test("a client that has half-closed gets the rest of the response after the member has closed", async () => {
  const link = new Link(await startMember("a"), new ManualClock());
  await link.connected;
  const memberClosed = once(link.member, "close");
  // This client's socket cannot finish until then.
  const client = new Duplex({
    read: () => {},
    write: (_piece, _encoding, done) => void setImmediate(done),
    final: (done) => void memberClosed.then(() => done()),
  });
  link.carry(Object.assign(client, { setKeepAlive: () => {} }) as unknown as Socket);
  client.push(null);
  await once(client, "close");
  expect(client.writableFinished).toBe(true);
});

test.each([undefined, 2000])(
  "with a silence timeout of %s, replacing the remotes moves only new connections",
  async (silenceTimeoutMs) => {
    const { port, tcpGateway } = await startGateway([await startMember("a")], { silenceTimeoutMs });
    const early = connect({ host: "127.0.0.1", port, allowHalfOpen: true });
    await once(early, "connect");
    expect(await send(port, "1")).toBe("a heard 1");
    await tcpGateway.replaceRemotes([await startMember("b")]);
    expect([await send(port, "2"), await send(port, "3")]).toEqual(["b heard 2", "b heard 3"]);
    expect(String((await once(early.end("4"), "data"))[0])).toBe("a heard 4");
  },
);

test("a probe finds that a member refuses connections, and that it is back, and each is logged once", async () => {
  const stopped = await startMember("gone");
  await stopped.stop();
  const { port, clock, lines } = await startGateway([stopped], { silenceTimeoutMs: 2000 });
  const probeUntil = (count: number): Promise<true> =>
    waitUntil("the change is logged", () => {
      clock.advance(PROBE_INTERVAL_MS);
      return lines.length >= count || undefined;
    });
  await probeUntil(2);
  clock.advance(4 * PROBE_INTERVAL_MS);
  expect(await send(port, "1")).toBe("");
  await startMember("back", stopped.port);
  await probeUntil(3);
  expect(await send(port, "2")).toBe("back heard 2");
  const address = `127.0.0.1:${String(stopped.port)}`;
  expect(lines.slice(1)).toEqual([`deactivated endpoint ${address}`, `activated ${address}`]);
});
