import { expect, test } from "vitest";
import { PAGE_BYTES } from "#/server/storage/snapshot/bbolt-format.ts";
import { BboltReader } from "#/server/storage/snapshot/bbolt-reader.ts";
import { databaseBytes, databaseChunks, layOutDatabase } from "#/server/storage/snapshot/database-stream.ts";
import { LayoutOverflowError } from "#/server/storage/snapshot/reserved-layout.ts";
import { SimulatedDisk } from "#/test/support/storage/simulated-disk.ts";
import { gather } from "#/test/support/storage/snapshot-rows.ts";

const BUCKETS = ["meta", "key", "alarm"];
const KIB = 1024;

/** Yields batches of rows with values of 8 KiB. */
async function* batches(count, rowsPerBatch) {
  for (let first = 0; first < count * rowsPerBatch; first += rowsPerBatch)
    yield Array.from({ length: rowsPerBatch }, (_, n) => ({
      bucket: "key",
      key: Buffer.from(String(10_000 + first + n)),
      value: Buffer.alloc(8 * KIB, 1 + ((first + n) % 255)),
    }));
}

/** Streams a database. Returns copies of its chunks, and the buffers that they were in. */
async function stream(layout, rows) {
  const [chunks, buffers] = [[], new Set()];
  for await (const chunk of databaseChunks(layout, BUCKETS, rows)) {
    chunks.push(Buffer.from(chunk));
    buffers.add(chunk.buffer);
  }
  return { chunks, buffers };
}

test.each([
  ["small batches share one buffer, and leave in chunks of about 256 KiB", 4, 2, 320 * KIB],
  ["batches of a MiB share one buffer once it has grown", 100, 4, 1536 * KIB],
])("%s", async (_, rowsPerBatch, bufferCount, maxChunkBytes) => {
  const count = 600 / rowsPerBatch;
  const layout = await layOutDatabase(BUCKETS, batches(count, rowsPerBatch));
  const { chunks, buffers } = await stream(layout, batches(count, rowsPerBatch));
  const lengths = chunks.map(({ length }) => length);
  expect([buffers.size, Buffer.concat(chunks).length]).toEqual([bufferCount, databaseBytes(layout)]);
  expect([Math.min(...lengths) > 0, Math.max(...lengths) <= maxChunkBytes, lengths.length < 30]).toEqual([
    true,
    true,
    true,
  ]);
});

test("the pages that the rows leave unused are zeros, and the database has every bucket", async () => {
  const [layout, exact] = [
    await layOutDatabase(BUCKETS, batches(30, 4)),
    await layOutDatabase(BUCKETS, batches(10, 4)),
  ];
  const bytes = Buffer.concat((await stream(layout, batches(10, 4))).chunks);
  const unused = bytes.subarray(exact.root * PAGE_BYTES, layout.root * PAGE_BYTES);
  expect([bytes.length, unused.equals(Buffer.alloc(unused.length))]).toEqual([databaseBytes(layout), true]);
  const file = await new SimulatedDisk().open("/db", "create");
  await file.write([bytes], 0);
  const reader = await BboltReader.open(file);
  expect([await reader.buckets(), (await gather(reader.rows("key"))).length]).toEqual([BUCKETS.toSorted(), 40]);
});

test.each([41, 200])("%i rows in a layout for 40 fail before the output reaches the layout's size", async (count) => {
  const layout = await layOutDatabase(BUCKETS, batches(40, 1));
  let bytes = 0;
  const send = async () => {
    for await (const { length } of databaseChunks(layout, BUCKETS, batches(count, 1))) bytes += length;
  };
  await expect(send()).rejects.toThrow(LayoutOverflowError);
  expect(bytes).toBeLessThan(databaseBytes(layout));
});
