import { once } from "node:events";
import { createServer, type ServerHttp2Stream } from "node:http2";
import type { AddressInfo } from "node:net";
import { create, fromBinary, toBinary, type MessageInitShape } from "@bufbuild/protobuf";
import { expect, onTestFinished, test } from "vitest";
import { Client } from "#/server/client/client.ts";
import { watchChanges } from "#/server/client/watch-changes.ts";
import { WatchRequestSchema, WatchResponseSchema } from "#/server/lib/proto/gen/rpc_pb.js";
import { Code } from "#/server/lib/rpc/status.ts";

type Response = MessageInitShape<typeof WatchResponseSchema>;

const GRPC_PREFIX_BYTES = 5;
const created: Response = { header: { revision: 5n }, created: true };
const progress: Response = { header: { revision: 500n }, watchId: -1n };
const change = (revision: bigint): Response => ({ header: { revision }, events: [{ kv: { modRevision: revision } }] });

function frame(response: Response): Buffer {
  const message = toBinary(WatchResponseSchema, create(WatchResponseSchema, response));
  const prefix = Buffer.alloc(GRPC_PREFIX_BYTES);
  prefix.writeUInt32BE(message.length, 1);
  return Buffer.concat([prefix, message]);
}

/** Sends the responses and the status UNAVAILABLE at once, as a member does that sends its clients away. */
function sendAway(stream: ServerHttp2Stream, responses: readonly Response[]): void {
  stream.once("wantTrailers", () => stream.sendTrailers({ "grpc-status": String(Code.UNAVAILABLE) }));
  stream.end(Buffer.concat(responses.map(frame)));
}

/** Starts a member that ends the first watch after these responses. It has compacted up to revision 400. */
async function memberThatMoves(responses: readonly Response[]): Promise<string> {
  const server = createServer().on("stream", (stream) => {
    stream.on("error", () => undefined);
    stream.respond({ ":status": 200, "content-type": "application/grpc" }, { waitForTrailers: true });
    stream.once("data", (bytes: Buffer) => {
      const { requestUnion } = fromBinary(WatchRequestSchema, bytes.subarray(GRPC_PREFIX_BYTES));
      const start = requestUnion.case === "createRequest" ? requestUnion.value.startRevision : 0n;
      if (start === 0n) return sendAway(stream, responses);
      stream.write(frame(created));
      stream.write(frame(start < 400n ? { canceled: true, compactRevision: 400n } : change(501n)));
    });
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close());
  return `127.0.0.1:${String((server.address() as AddressInfo).port)}`;
}

test.each([0, 1, 40])(
  "a watch resumes at a progress notification that comes with %i changes and the end of its stream",
  async (count) => {
    const revisions = Array.from({ length: count }, (_, index) => 6 + index);
    const endpoint = await memberThatMoves([created, ...revisions.map(BigInt).map(change), progress]);
    const client = new Client({ endpoints: [endpoint] });
    onTestFinished(() => client.close());
    const delivered: number[] = [];
    for await (const { revision } of watchChanges(client, { key: new Uint8Array([1]) })) {
      delivered.push(revision);
      if (revision > 500) break;
    }
    expect(delivered).toEqual([...revisions, 501]);
  },
);
