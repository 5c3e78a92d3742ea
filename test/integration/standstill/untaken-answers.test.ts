import { connect as connectHttp2 } from "node:http2";
import { connect, type Socket } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { expect, onTestFinished, test } from "vitest";
import { Cluster } from "../../support/cluster.ts";
import { processMemory } from "../../support/process-stats.ts";
import { serverBinary } from "../../support/server-binary.ts";

const MEBIBYTE = 1024 * 1024;
const KEYS = 32;
const CLIENTS = 100;
/** All that is stored: "\0" to "\0" in both forms. */
const EVERYTHING = {
  json: `{"key":"AA==","range_end":"AA=="}`,
  call: Buffer.from("00000000060a010012 0100".replace(" ", ""), "hex"),
};

async function filled() {
  const cluster = await Cluster.create({ binary: serverBinary("kvorum"), size: 1 });
  onTestFinished(() => cluster.destroy());
  await cluster.start();
  const [member] = cluster.members;
  if (!member) throw new Error("there is one");
  for (let at = 0; at < KEYS; at++) await member.client.put(`key-${String(at)}`, "x".repeat(MEBIBYTE));
  return member;
}

/** Asks by HTTP, from an address of its own, and reads nothing. */
function askByJson(url: URL): Socket {
  const socket = connect({ host: url.hostname, port: Number(url.port), localAddress: "127.0.0.2" });
  socket.on("error", () => undefined);
  socket.pause();
  const { json } = EVERYTHING;
  socket.write(`POST /v3/kv/range HTTP/1.1\r\nHost: a\r\nContent-Length: ${String(json.length)}\r\n\r\n${json}`);
  return socket;
}

/** Calls by gRPC, and never says that it takes more than HTTP/2's first 64 KiB. */
function askByCall(url: URL): { destroy(): void } {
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
  stream.end(EVERYTHING.call);
  return session;
}

test.each([
  ["HTTP", askByJson],
  ["gRPC", askByCall],
])(
  "a hundred answers that nobody takes over %s do not fill a member's memory, nor keep others from theirs",
  async (_, ask) => {
    const member = await filled();
    const before = processMemory(member.pid).anonymous;
    const clients = Array.from({ length: CLIENTS }, () => ask(new URL(member.clientUrl)));
    onTestFinished(() => {
      for (const client of clients) client.destroy();
    });
    let most = 0;
    for (let i = 0; i < 16; i++) {
      await sleep(250);
      most = Math.max(most, processMemory(member.pid).anonymous);
    }
    const { kvs } = await member.client.range({ key: Buffer.from([0]), rangeEnd: Buffer.from([0]) }, 10_000);
    expect(kvs).toHaveLength(KEYS);
    expect((most - before) / MEBIBYTE).toBeLessThan(600);
  },
);
