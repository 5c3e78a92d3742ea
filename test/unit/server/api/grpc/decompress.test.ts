import { gzipSync } from "node:zlib";
import { expect, test } from "vitest";
import { decompress } from "#/server/api/grpc/decompress.ts";

test("messages are decompressed two at a time, unless their call is canceled or they grow too large", async () => {
  const compressed = gzipSync(Buffer.alloc(1000));
  const controller = new AbortController();
  const startDecompression = (signal = new AbortController().signal, maxBytes = 1000): Promise<number | undefined> =>
    decompress(compressed, maxBytes, signal).then((bytes) => bytes?.length);
  const results = [
    startDecompression(),
    startDecompression(controller.signal),
    startDecompression(controller.signal),
    startDecompression(undefined, 999),
    startDecompression(),
  ];
  controller.abort();
  // The canceled message leaves the queue at once.
  expect(await Promise.race(results)).toBeUndefined();
  const settled = await Promise.allSettled(results);
  expect(settled.map((result) => (result.status === "fulfilled" ? result.value : "failed"))).toEqual([
    1000,
    1000,
    undefined,
    "failed",
    1000,
  ]);
});

test("a slice of a decompressed message does not retain the whole buffer", async () => {
  const message = await decompress(gzipSync(Buffer.alloc(100_000)), 100_000, new AbortController().signal);
  expect(message?.slice(0, 1).buffer.byteLength).toBe(1);
});
