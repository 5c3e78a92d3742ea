import { connect } from "node:http2";
import { connect as connectSocket } from "node:net";
import { toBinary, create } from "@bufbuild/protobuf";
import { expect, onTestFinished, test } from "vitest";
import { sampleLines } from "../../../operator/types/metrics-text.ts";
import {
  WatchCreateRequestSchema,
  WatchProgressRequestSchema,
  WatchRequestSchema,
  type WatchRequest,
} from "../../../server/proto/gen/rpc_pb.js";
import { startKvorum } from "../../support/etcd-binaries.ts";
import { tempFolder } from "../../support/temp-folder.ts";

/** Far more than a member takes from a client that does not read its answers. */
const REQUESTS = 1_000_000;
const READ_AT_MOST = 100_000;

function framed(requestUnion: WatchRequest["requestUnion"]): Buffer {
  const message = toBinary(WatchRequestSchema, create(WatchRequestSchema, { requestUnion }));
  const head = Buffer.alloc(5);
  head.writeUInt32BE(message.length, 1);
  return Buffer.concat([head, message]);
}

async function metric(endpoint: string, name: string): Promise<number> {
  const text = await (await fetch(`${endpoint}/metrics`)).text();
  return sampleLines(text).find(({ series }) => series.startsWith(name))?.value ?? Number.NaN;
}

test("a client that asks a watch stream for its progress and reads no answer is not read any further", async () => {
  const { endpoint } = await startKvorum(tempFolder());
  const session = connect(endpoint);
  onTestFinished(() => session.destroy());
  session.on("error", () => undefined);
  const path = "/etcdserverpb.Watch/Watch";
  const fixed = { ":method": "POST", ":path": path, "content-type": "application/grpc", te: "trailers" };
  const stream = session.request(fixed).on("error", () => undefined);
  stream.write(framed({ case: "createRequest", value: create(WatchCreateRequestSchema) }));
  const ask = framed({ case: "progressRequest", value: create(WatchProgressRequestSchema) });
  stream.write(Buffer.concat(Array.from({ length: REQUESTS }, () => ask)));
  const received = 'grpc_server_msg_received_total{grpc_method="Watch"';
  let before = -1;
  let now = 0;
  while (now !== before) {
    before = now;
    await new Promise((resolve) => setTimeout(resolve, 1000));
    now = await metric(endpoint, received);
  }
  expect(now).toBeGreaterThan(1000);
  expect(now).toBeLessThan(READ_AT_MOST);
});

test("a client that pings a WebSocket and reads no answer is not read any further", async () => {
  const { endpoint } = await startKvorum(tempFolder());
  const socket = connectSocket(Number(new URL(endpoint).port), "127.0.0.1").on("error", () => undefined);
  onTestFinished(() => void socket.destroy());
  const upgrade = ["Upgrade: websocket", "Connection: Upgrade", "Sec-WebSocket-Version: 13", "Sec-WebSocket-Key: a"];
  socket.write(["GET /v3/watch HTTP/1.1", "Host: a", ...upgrade, "", ""].join("\r\n"));
  const ping = Buffer.concat([Buffer.from([0x89, 0xfd, 0, 0, 0, 0]), Buffer.alloc(125)]);
  const many = Buffer.concat(Array.from({ length: 8000 }, () => ping));
  // The system's buffers take some megabytes on both sides; of hundreds most has to wait here.
  for (let i = 0; i < 200; i++) socket.write(many);
  let before = -1;
  let left = socket.writableLength;
  while (left !== before) {
    before = left;
    await new Promise((resolve) => setTimeout(resolve, 1000));
    left = socket.writableLength;
  }
  expect(left).toBeGreaterThan(100 * many.length);
  expect((await fetch(`${endpoint}/health`)).status).toBe(200);
});
