import { openSync, closeSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { NodeRangeReader } from "#/server/storage/store/node-range-reader.ts";
import { ReadThread } from "#/server/storage/store/read-thread.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";

const CONTENT = Uint8Array.from({ length: 100_000 }, (_, index) => (index * 7) % 251);

function writeSample(): string {
  const path = join(tempFolder(), "sample");
  writeFileSync(path, CONTENT);
  return path;
}

/** Returns ranges of the file 0, or of a descriptor. */
function rangesOf(count: number, file = 0) {
  return Array.from({ length: count }, (_, index) => [file, 97_000 - (index % 100) * 900, 100 + index]);
}

const contentOf = (ranges) =>
  new Uint8Array(
    Buffer.concat(
      ranges.map(([, position, length]) => Buffer.concat([CONTENT.subarray(position, position + length)], length)),
    ),
  );
const BEYOND_END = [0, 99_990, 50];

function createReader(usesThread: boolean): NodeRangeReader {
  const reader = new NodeRangeReader({ usesThread });
  onTestFinished(() => reader.close());
  return reader;
}

test.each([1, 3, 100])("a batch of %i ranges is returned in order, with zeros beyond its file", async (count) => {
  const [path, ranges] = [writeSample(), [...rangesOf(count), BEYOND_END]];
  expect(await createReader(false).read(ranges.flat(), () => path)).toEqual(contentOf(ranges));
});

test("a large batch waits for the read thread, and the thread pool completes what that has left", async () => {
  const read = vi.spyOn(ReadThread.prototype, "read");
  onTestFinished(() => read.mockRestore());
  const [path, ranges] = [writeSample(), [...rangesOf(2), BEYOND_END, ...rangesOf(300)]];
  expect(await createReader(true).read(ranges.flat(), () => path)).toEqual(contentOf(ranges));
  expect(read.mock.settledResults[0].value[0]).toBe(2);
});

test("the read thread reads cached ranges up to the first short read, and starts again after a stop", async () => {
  const descriptor = openSync(writeSample(), "r");
  const thread = new ReadThread();
  onTestFinished(() => thread.stop().then(() => closeSync(descriptor)));
  const whole = rangesOf(5, descriptor);
  const job = new Float64Array([...whole, BEYOND_END.with(0, descriptor), ...whole].flat());
  for (let start = 0; start < 2; start++) {
    const [count, buffer] = await vi.waitUntil(() => thread.read(job), { timeout: 20_000 });
    expect([count, new Uint8Array(buffer, 0, contentOf(whole).length)]).toEqual([5, contentOf(whole)]);
    await thread.stop();
  }
});

test("a file stays open until it is closed, and an error names it", async () => {
  const [path, reader, ranges] = [writeSample(), createReader(false), rangesOf(1)];
  const read = () => reader.read(ranges.flat(), () => path);
  await read();
  rmSync(path);
  expect(await read()).toEqual(contentOf(ranges));
  await reader.closeFile(path);
  await expect(read()).rejects.toThrow(`open ${path}: ENOENT`);
});

test("closing waits for the reads in progress, and refuses later ones", async () => {
  const [path, reader, ranges] = [writeSample(), createReader(true), rangesOf(100)];
  const reading = reader.read(ranges.flat(), () => path);
  await reader.close();
  expect(await reading).toEqual(contentOf(ranges));
  await expect(reader.read(ranges.flat(), () => path)).rejects.toThrow("the store is closed");
});
