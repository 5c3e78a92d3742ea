import { once } from "node:events";
import { connect, type Socket } from "node:net";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { Cluster } from "#/test/support/members/cluster.ts";
import { openFiles } from "#/test/support/processes/open-files.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import { createCluster } from "#/test/support/members/start-members.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";

/**
 * Padding that is larger than all the socket buffers together. A member that does not read the padding never sees the
 * bytes that follow it.
 */
const PADDING = " ".repeat(300_000);
const ELECTION_BODY = '{"name":"YQ=="}';
const VERSION_REQUEST = "GET /version HTTP/1.1\r\nHost: a\r\n\r\n";

function post(path: string, body: string): string {
  return `POST /v3/${path} HTTP/1.1\r\nHost: a\r\nContent-Length: ${String(body.length)}\r\n\r\n${body}`;
}

function upgrade(path: string): string {
  const key = "Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\nSec-WebSocket-Version: 13";
  return `GET /v3/${path} HTTP/1.1\r\nHost: a\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n${key}\r\n\r\n`;
}

/** Builds a WebSocket frame for a short text, with a mask of zeros. */
function frame(text: string): string {
  return `\u0081${String.fromCodePoint(0x80 + text.length)}\0\0\0\0${text}`;
}

/** Closes the sending side, and waits until the member has closed its own or has reset the connection. */
function disconnect(socket: Socket): Promise<void> {
  return new Promise((resolve) => socket.end().once("close", () => resolve()));
}

describe("with a running member", () => {
  let cluster: Cluster;

  beforeAll(async () => {
    cluster = await Cluster.create({ binary: serverBinary("source"), size: 1 });
    await cluster.start();
  });

  afterAll(() => cluster.destroy());

  function sockets(): readonly string[] {
    return openFiles(cluster.member(0).pid).filter((target) => target.startsWith("socket:"));
  }

  /** Sends `first`, and then sends `second` once a response has arrived. */
  async function sendRequests(first: string, second = ""): Promise<{ socket: Socket; statuses: () => string[] }> {
    const port = Number(new URL(cluster.member(0).clientUrl).port);
    const socket = connect({ host: "127.0.0.1", port, allowHalfOpen: true }).on("error", () => undefined);
    onTestFinished(() => void socket.destroy());
    let responses = "";
    socket.setEncoding("latin1").on("data", (text: string) => (responses += text));
    socket.write(first, "latin1");
    if (second !== "") {
      await once(socket, "data");
      socket.write(second, "latin1");
    }
    return { socket, statuses: () => responses.match(/(?<=HTTP\/1\.1 )\d+/g) ?? [] };
  }

  test.each([
    ["a request with a large amount of trailing data", post("kv/range", `{"key":"YQ=="}${PADDING}`), "200"],
    ["a body that is not JSON", post("kv/put", `x ${PADDING}`), "400"],
    ["a body that is too large", post("kv/put", `{"key":"YQ==","value":"${"A".repeat(9_000_000)}"}`), "429"],
  ])("the connection remains usable after %s", async (__, request, status) => {
    const { statuses } = await sendRequests(request, VERSION_REQUEST);
    await expect.poll(statuses).toEqual([status, "200"]);
  });

  test.each([
    ["a refused upgrade", upgrade("nothing"), "x"],
    ["a WebSocket upgrade pipelined after a GET", VERSION_REQUEST.replace("version", "health") + upgrade("watch"), ""],
    [
      "a single-request stream with a large amount of trailing data",
      post("election/observe", ELECTION_BODY + PADDING),
      "",
    ],
    [
      "a single-request WebSocket that receives many requests at once",
      upgrade("election/observe"),
      frame(ELECTION_BODY).repeat(20_000),
    ],
  ])("a client that disconnects leaks no socket: %s", async (__, first, second) => {
    const before = new Set(sockets());
    const added = (): readonly string[] => sockets().filter((socket) => !before.has(socket));
    const { socket } = await sendRequests(first, second);
    await disconnect(socket);
    await expect.poll(added).toEqual([]);
  });

  test("responds to all requests sent before a half-close, whether it comes before or after the first response", async () => {
    const probe = await sendRequests(VERSION_REQUEST.replace("version", "health"));
    await disconnect(probe.socket);
    expect(probe.statuses()).toEqual(["200"]);
    const { socket, statuses } = await sendRequests(VERSION_REQUEST.repeat(60));
    await once(socket, "data");
    await disconnect(socket);
    expect(statuses()).toHaveLength(60);
  });
});

test("closes the connection of a probe that disconnects while the member waits for its cluster", async () => {
  const cluster = await createCluster({ binary: serverBinary("source"), size: 2 });
  const member = cluster.member(0);
  member.start();
  const probe = await waitUntil("its client port is open", async () => {
    const socket = connect(Number(new URL(member.clientUrl).port), "127.0.0.1").on("error", () => undefined);
    await once(socket, "connect");
    return socket.resume();
  });
  probe.write(VERSION_REQUEST);
  await disconnect(probe);
});
