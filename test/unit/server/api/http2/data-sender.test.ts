import { expect, test } from "vitest";
import { concatBytes } from "#/server/lib/base/bytes.ts";
import { DataSender } from "#/server/api/http2/data-sender.ts";
import { FRAME_HEADER_BYTES } from "#/server/api/http2/frame.ts";
import { HeaderEncoder } from "#/server/api/http2/header-encoder.ts";
import { Output } from "#/server/api/http2/output.ts";
import { Stream } from "#/server/api/http2/stream.ts";

test.each([100, 3000])("a message of %i parts counts with the overhead of each, and is sent in order", (partCount) => {
  const output = new Output();
  const sender = new DataSender(output, new HeaderEncoder(), { onSent: () => undefined, onEnd: () => undefined });
  const stream = new Stream(1, 0, 0);
  const parts = Array.from({ length: partCount }, (_, index) => Uint8Array.of(index >> 8, index & 0xff));
  sender.send(stream, Uint8Array.of(7));
  sender.sendAll(stream, parts, 2 * partCount);
  expect(sender.queueMemoryBytes).toBe(201 + 202 * partCount);
  sender.adjustWindow(stream, 10_000);
  sender.pump();
  expect(concatBytes(output.take()).subarray(FRAME_HEADER_BYTES)).toEqual(concatBytes([Uint8Array.of(7), ...parts]));
  expect([stream.queuedBytes, sender.queueMemoryBytes]).toEqual([0, 0]);
});
