import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { connect, createServer, type AddressInfo, type Socket } from "node:net";
import { Readable } from "node:stream";
import { expect, onTestFinished, test } from "vitest";
import { paceInput } from "#/server/api/grpc/listener/paced-input.ts";

test("delivers all input in order, one slice per event-loop iteration, and reads the socket no faster than it delivers", async () => {
  const server = createServer().listen(0, "127.0.0.1");
  onTestFinished(() => void server.close());
  await once(server, "listening");
  const sent = randomBytes(4_000_000);
  connect((server.address() as AddressInfo).port, "127.0.0.1").end(sent);
  const [socket] = (await once(server, "connection")) as [Socket];
  paceInput(socket);
  const slices: Buffer[] = [];
  let [iterationBytes, maxIterationBytes, deliveredBytes, maxBufferedBytes] = [0, 0, 0, 0];
  socket.on("data", (slice: Buffer) => {
    if (iterationBytes === 0) setImmediate(() => (iterationBytes = 0));
    slices.push(slice);
    maxIterationBytes = Math.max(maxIterationBytes, (iterationBytes += slice.length));
    maxBufferedBytes = Math.max(maxBufferedBytes, socket.bytesRead - (deliveredBytes += slice.length));
  });
  await once(socket, "end");
  expect(Buffer.concat(slices).equals(sent)).toBe(true);
  expect(maxIterationBytes).toBeLessThanOrEqual(20 * 1024);
  expect(maxBufferedBytes).toBeLessThanOrEqual(128 * 1024);
});

test.each([false, true])(
  "delivers already buffered input first, in slices unless the input has ended (ended: %s)",
  async (hasEnded) => {
    const [early, late] = [randomBytes(60_000), randomBytes(hasEnded ? 0 : 100)];
    const input = new Readable({ read: () => undefined });
    input.push(early.subarray(0, 100));
    input.push(early.subarray(100));
    if (hasEnded) input.push(null);
    paceInput(input);
    if (!hasEnded) for (const chunk of [late, null]) input.push(chunk);
    const slices: Buffer[] = [];
    await once(
      input.on("data", (slice: Buffer) => slices.push(slice)),
      "end",
    );
    expect(Buffer.concat(slices).equals(Buffer.concat([early, late]))).toBe(true);
    expect(slices.length).toBe(hasEnded ? 2 : 9);
  },
);
