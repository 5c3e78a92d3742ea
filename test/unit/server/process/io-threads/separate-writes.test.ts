import { Writable } from "node:stream";
import { expect, test } from "vitest";
import { separateLargeWrites } from "#/server/process/io-threads/separate-writes.ts";

const KIB = 1024;

/** Writes chunks of these sizes at once. Returns the sizes that each write of the socket got, and each chunk's error. */
async function writeAtOnce(sizes: readonly number[], failingSize?: number) {
  const writes: number[][] = [];
  const write = (lengths: number[], done: (error?: Error) => void): void => {
    writes.push(lengths);
    setImmediate(done, lengths[0] === failingSize ? new Error("reset") : undefined);
  };
  const socket = new Writable({
    write: (chunk, _, done) => write([chunk.length], done),
    writev: (chunks, done) =>
      write(
        chunks.map(({ chunk }) => chunk.length),
        done,
      ),
  }).on("error", () => undefined);
  separateLargeWrites(socket);
  socket.cork();
  const results = sizes.map((size) => new Promise((resolve) => socket.write(Buffer.alloc(size), resolve)));
  socket.uncork();
  return { writes, errors: (await Promise.all(results)).filter(Boolean) };
}

test("large chunks are written one by one, in order", async () => {
  expect(await writeAtOnce([128 * KIB - 1, 1])).toEqual({ writes: [[128 * KIB - 1], [1]], errors: [] });
});

test("small chunks share one write", async () => {
  expect(await writeAtOnce([128 * KIB - 2, 1])).toEqual({ writes: [[128 * KIB - 2, 1]], errors: [] });
});

test("nothing is written after a failure, and each chunk's callback gets the error", async () => {
  const { writes, errors } = await writeAtOnce([100 * KIB, 200 * KIB, 300 * KIB], 200 * KIB);
  expect(writes).toEqual([[100 * KIB], [200 * KIB]]);
  expect(errors).toHaveLength(3);
});
