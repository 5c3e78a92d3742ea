import { expect, test } from "vitest";
import { MessageReader } from "#/server/api/grpc/message-reader.ts";
import { framed } from "./framed.ts";

test("reassembles a message that arrives byte by byte with bounded memory overhead", () => {
  const message = Uint8Array.from({ length: 500_000 }, (_, index) => index % 251);
  const frame = framed(message);
  const reader = new MessageReader(1_000_000);
  const received: Uint8Array[] = [];
  const baselineBytes = process.memoryUsage().arrayBuffers + process.memoryUsage().heapUsed;
  let peakBytes = 0;
  for (let index = 0; index < frame.length; index++) {
    if (index === frame.length - 1)
      peakBytes = process.memoryUsage().arrayBuffers + process.memoryUsage().heapUsed - baselineBytes;
    reader.read(frame.subarray(index, index + 1), (bytes) => received.push(bytes));
  }
  expect(received.map((bytes) => Buffer.compare(bytes, message))).toEqual([0]);
  // A separate buffer for each byte would take 125 MB.
  expect(peakBytes).toBeLessThan(80_000_000);
});
