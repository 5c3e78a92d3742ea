import { connect } from "node:http2";
import { connect as connectSocket } from "node:net";
import { toBinary, create } from "@bufbuild/protobuf";
import { expect, onTestFinished, test } from "vitest";
import { sampleLines } from "#/operator/types/metrics-text.ts";
import {
  WatchCreateRequestSchema,
  WatchProgressRequestSchema,
  WatchRequestSchema,
  type WatchRequest,
} from "#/server/lib/proto/gen/rpc_pb.js";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";
import { startKvorum } from "#/test/support/members/start-members.ts";

/** Far more requests than a member reads from a client that does not read its responses. */
const REQUESTS = 1_000_000;
const MAX_REQUESTS_READ = 100_000;

function framed(requestUnion: WatchRequest["requestUnion"]): Buffer {
  const message = toBinary(WatchRequestSchema, create(WatchRequestSchema, { requestUnion }));
  const header = Buffer.alloc(5);
  header.writeUInt32BE(message.length, 1);
  return Buffer.concat([header, message]);
}

async function metric(endpoint: string, name: string): Promise<number> {
  const text = await (await fetch(`${endpoint}/metrics`)).text();
  return sampleLines(text).find(({ series }) => series.startsWith(name))?.value ?? Number.NaN;
}

test("stops reading from a watch client that requests progress but reads no responses", async () => {
  const { clientUrl } = await startKvorum(tempFolder());
  const session = connect(clientUrl);
  onTestFinished(() => session.destroy());
  session.on("error", () => undefined);
  const path = "/etcdserverpb.Watch/Watch";
  const headers = { ":method": "POST", ":path": path, "content-type": "application/grpc", te: "trailers" };
  const stream = session.request(headers).on("error", () => undefined);
  stream.write(framed({ case: "createRequest", value: create(WatchCreateRequestSchema) }));
  const progressRequest = framed({ case: "progressRequest", value: create(WatchProgressRequestSchema) });
  stream.write(Buffer.concat(Array.from({ length: REQUESTS }, () => progressRequest)));
  const received = 'grpc_server_msg_received_total{grpc_method="Watch"';
  let previous = -1;
  let current = 0;
  while (current !== previous) {
    previous = current;
    await new Promise((resolve) => setTimeout(resolve, 1000));
    current = await metric(clientUrl, received);
  }
  expect(current).toBeGreaterThan(1000);
  expect(current).toBeLessThan(MAX_REQUESTS_READ);
});

test("stops reading from a WebSocket client that sends pings but reads no responses", async () => {
  const { clientUrl } = await startKvorum(tempFolder());
  const socket = connectSocket(Number(new URL(clientUrl).port), "127.0.0.1").on("error", () => undefined);
  onTestFinished(() => void socket.destroy());
  const upgrade = ["Upgrade: websocket", "Connection: Upgrade", "Sec-WebSocket-Version: 13", "Sec-WebSocket-Key: a"];
  socket.write(["GET /v3/watch HTTP/1.1", "Host: a", ...upgrade, "", ""].join("\r\n"));
  const ping = Buffer.concat([Buffer.from([0x89, 0xfd, 0, 0, 0, 0]), Buffer.alloc(125)]);
  const pings = Buffer.concat(Array.from({ length: 8000 }, () => ping));
  // The kernel buffers a few megabytes on each side. Most of these 200 MB must stay queued in this process.
  for (let i = 0; i < 200; i++) socket.write(pings);
  let previous = -1;
  let unsentBytes = socket.writableLength;
  while (unsentBytes !== previous) {
    previous = unsentBytes;
    await new Promise((resolve) => setTimeout(resolve, 1000));
    unsentBytes = socket.writableLength;
  }
  expect(unsentBytes).toBeGreaterThan(100 * pings.length);
  expect((await fetch(`${clientUrl}/health`)).status).toBe(200);
});
