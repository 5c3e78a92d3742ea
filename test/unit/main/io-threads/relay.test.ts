import { Duplex } from "node:stream";
import { expect, test } from "vitest";
import { Relay } from "../../../../server/main/io-threads/relay.ts";

test("output that waits for a stalled client keeps only its own bytes in memory", () => {
  const socket = new Duplex({ read: () => undefined, write: () => undefined });
  const relay = new Relay(1, socket, { sendSignal: () => undefined });
  const slab = Buffer.alloc(64 * 1024);
  for (let offset = 0; offset < 300; offset += 100) relay.write(slab.subarray(offset, offset + 100));
  expect(socket.writableBuffer.map(({ chunk }) => chunk.buffer.byteLength)).toEqual([100, 100]);
  socket.destroy();
});
