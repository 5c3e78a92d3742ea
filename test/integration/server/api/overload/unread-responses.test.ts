import { connect as connectHttp2 } from "node:http2";
import { connect, type Socket } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { expect, onTestFinished, test } from "vitest";
import { processMemory } from "#/test/support/processes/process-stats.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import { startCluster } from "#/test/support/members/start-members.ts";

const MEBIBYTE = 1024 * 1024;
const KEYS = 32;
const CLIENTS = 100;
/** A range request for all keys ("\0" to "\0"), as JSON and as a gRPC message. */
const ALL_KEYS_REQUEST = {
  json: `{"key":"AA==","range_end":"AA=="}`,
  call: Buffer.from("00000000060a010012 0100".replace(" ", ""), "hex"),
};

async function startFilledMember() {
  const cluster = await startCluster({ binary: serverBinary("kvorum"), size: 1 });
  const [member] = cluster.members;
  if (!member) throw new Error("the cluster has no member");
  for (let index = 0; index < KEYS; index++) await member.client.put(`key-${String(index)}`, "x".repeat(MEBIBYTE));
  return member;
}

/** Sends the request over HTTP from a separate address, and never reads the response. */
function requestOverHttp(url: URL): Socket {
  const socket = connect({ host: url.hostname, port: Number(url.port), localAddress: "127.0.0.2" });
  socket.on("error", () => undefined);
  socket.pause();
  const { json } = ALL_KEYS_REQUEST;
  socket.write(`POST /v3/kv/range HTTP/1.1\r\nHost: a\r\nContent-Length: ${String(json.length)}\r\n\r\n${json}`);
  return socket;
}

/** Sends the request over gRPC, and never extends HTTP/2's initial flow-control window of 64 KiB. */
function requestOverGrpc(url: URL): { destroy(): void } {
  const session = connectHttp2(url, { localAddress: "127.0.0.3" } as object);
  session.on("error", () => undefined);
  const stream = session.request({
    ":method": "POST",
    ":path": "/etcdserverpb.KV/Range",
    "content-type": "application/grpc",
    te: "trailers",
  });
  stream.on("error", () => undefined);
  stream.pause();
  stream.end(ALL_KEYS_REQUEST.call);
  return session;
}

test.each([
  ["HTTP", requestOverHttp],
  ["gRPC", requestOverGrpc],
])(
  "a hundred unread responses over %s neither exhaust a member's memory nor block other clients",
  async (_, sendRequest) => {
    const member = await startFilledMember();
    const before = processMemory(member.pid).anonymous;
    const clients = Array.from({ length: CLIENTS }, () => sendRequest(new URL(member.clientUrl)));
    onTestFinished(() => {
      for (const client of clients) client.destroy();
    });
    let peakBytes = 0;
    for (let i = 0; i < 16; i++) {
      await sleep(250);
      peakBytes = Math.max(peakBytes, processMemory(member.pid).anonymous);
    }
    const { kvs } = await member.client.range({ key: Buffer.from([0]), rangeEnd: Buffer.from([0]) }, 10_000);
    expect(kvs).toHaveLength(KEYS);
    expect((peakBytes - before) / MEBIBYTE).toBeLessThan(600);
  },
);
