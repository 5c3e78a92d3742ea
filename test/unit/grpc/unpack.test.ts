import { gzipSync } from "node:zlib";
import { expect, test } from "vitest";
import { unpack } from "../../../server/grpc/unpack.ts";

test("packed messages are unpacked two at a time, and not at all if nobody waits any more or they get too large", async () => {
  const packed = gzipSync(Buffer.alloc(1000));
  const givingUp = new AbortController();
  const begin = (signal = new AbortController().signal, maxBytes = 1000): Promise<number | undefined> =>
    unpack(packed, maxBytes, signal).then((bytes) => bytes?.length);
  const results = [begin(), begin(givingUp.signal), begin(givingUp.signal), begin(undefined, 999), begin()];
  givingUp.abort();
  // It does not stay in the row until its turn.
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

test("a slice of an unpacked message does not keep the rest", async () => {
  const message = await unpack(gzipSync(Buffer.alloc(100_000)), 100_000, new AbortController().signal);
  expect(message?.slice(0, 1).buffer.byteLength).toBe(1);
});
